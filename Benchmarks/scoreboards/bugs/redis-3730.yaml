name: redis-3730
extends: ../hunts/redis.yaml
description: The log has no checksums, and Redis serves a damaged key or value.
expected_verdict: {violation: linearizable}
seed: 7
duration: 3s
disks: {budget: unlimited}
workload: {type: register, clients: 1, keys: 50, mix: {put: 100%}, think: 50ms, stop: 1s}
faults:
  - {at: 1500ms, damage: {nodes: n1, path: "*.incr.aof"}}
  - {at: 1500ms, for: 100ms, crash: n1}
expect: [safety, linearizable]
sweep: {seeds: 1..10}
