# Build the client with scenarios/servers/crashes/build.sh.
faultline: 1
name: sqlite
description: SQLite with the default `synchronous` setting, in both journal modes.
requires: {apt: [python3]}
duration: 800ms
cluster:
  nodes: 1
  program: server
  server:
    directory: ../../../scenarios/servers/crashes
    command: [/usr/bin/python3, -S, /scenario/engines.py, sqlite]
    environment: {IP: '${ip}', PATIENT: yes, PRAGMAS: pragma journal_mode = delete}
    client: {command: [/scenario/bin/client, "${number}", "${n1.ip}"]}
settle: {watch: 1s}
workload: {type: own, clients: 1}
expect: [safety, linearizable]
sweep:
  vary:
    cluster.server.environment.PRAGMAS: [pragma journal_mode = delete, pragma journal_mode = wal]
