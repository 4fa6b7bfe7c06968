name: postgres-fsync
extends: ../hunts/postgres.yaml
description: PostgreSQL 10.6 retries a failed fsync and trusts the successful retry.
requires: {conda: {/opt/postgresql-10.6: [postgresql=10.6]}}
expected_verdict: {violation: linearizable}
seed: 2
cluster.server.environment.PATH: /opt/postgresql-10.6/bin:/usr/bin:/bin
cluster.server.environment.SEGMENTS: ''
workload: {type: register, clients: 1, keys: 20, think: 20ms, stop: 500ms}
faults:
  - {at: 600ms, for: 300ms, io_error: {nodes: n1, calls: sync, path: "16384"}}
  - {at: 700ms, run: {nodes: n1, command: psql -c checkpoint || true}}
  - {at: 2s, run: {nodes: n1, command: psql -c checkpoint}}
  - {at: 3s, for: 100ms, power: n1}
expect: [safety, linearizable]
sweep: {seeds: 1..10}
