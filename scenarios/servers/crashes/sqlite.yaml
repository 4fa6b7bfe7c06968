# For `faultline crashes`, after build.sh. With `synchronous = full`, a power loss rolls back a commit.
faultline: 1
name: sqlite
requires: {apt: [python3]}
duration: 800ms
cluster:
  nodes: 1
  program: server
  server:
    command: [/usr/bin/python3, -S, /scenario/engines.py, sqlite]
    environment:
      IP: ${ip}
      PATIENT: yes
      PRAGMAS: pragma journal_mode = delete; pragma synchronous = extra
    client: {command: [/scenario/bin/client, "${number}", "${n1.ip}"]}
disks: {filesystem: posix}
workload: {type: own, clients: 1}
# The clients hardly pause, so one second has hundreds of operations.
settle: {watch: 1s}
expect: [safety, linearizable]
