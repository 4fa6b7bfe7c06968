# Debian packages: python3
# For `faultline crashes`, after build.sh. With `synchronous = full`, a loss of power takes back a commit.
faultline: 1
name: sqlite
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
expect: [safety, linearizable]
