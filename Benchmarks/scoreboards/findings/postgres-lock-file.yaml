name: postgres-lock-file
extends: ../hunts/postgres.yaml
description: PostgreSQL fails to start after being killed while creating its lock file.
requires: {conda: {/opt/postgresql: [postgresql]}}
expected_verdict: {violation: process-runs}
cluster.server.environment.PATH: /opt/postgresql/bin:/usr/bin:/bin
cluster.server.command: postgres -c listen_addresses=0.0.0.0 -c unix_socket_directories=
cluster.server.on_exit: violation
workload: {type: register, clients: 1, think: 100ms}
faults:
  - {at: 1s, for: 100ms, crash: n1}
  - {at: 1s, when: {before: write, path: postmaster.pid}, for: 100ms, crash: n1}
expect: [safety]
sweep: {seeds: 1..10}
