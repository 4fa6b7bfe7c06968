name: redis-12761
extends: ../redis-cluster.yaml
description: An upgraded node saves different shard IDs for a primary and its replica, and cannot start again.
expected_verdict: {violation: process-runs, message: corrupted cluster config file}
cluster.server.environment.VERSION: 7.0.12
cluster.server.environment.NEW_VERSION: 7.2.3
duration: 5s
faults:
  - {at: 1s, for: 2s, upgrade: {nodes: n4, variant: new}}
  - {at: 4s, for: 100ms, crash: n4}
