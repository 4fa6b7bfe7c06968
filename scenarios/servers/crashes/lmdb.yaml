# For `faultline crashes`, after build.sh. With the variable WRITEMAP, LMDB writes to a mapped file.
faultline: 1
name: lmdb
requires: {apt: [python3-lmdb]}
duration: 800ms
cluster:
  nodes: 1
  program: server
  server:
    # LMDB makes no guarantees for a crash while it creates its files.
    setup: [/usr/bin/python3, -c, "import lmdb; lmdb.open('db')"]
    command: [/usr/bin/python3, /scenario/engines.py, lmdb]
    environment: {IP: "${ip}", PATIENT: yes}
    client: {command: [/scenario/bin/client, "${number}", "${n1.ip}"]}
disks: {filesystem: posix}
workload: {type: own, clients: 1}
# The clients hardly pause, so one second has hundreds of operations.
settle: {watch: 1s}
expect: [safety, linearizable]
