# Reported in https://github.com/nats-io/nats-server/issues/7567
faultline: 1
name: lazy-fsync
description: >-
  Five servers acknowledge writes before syncing them. Two are paused and a third loses power. When it restarts, the
  first two resume while the others are paused, and acknowledged writes are lost.
expected_verdict: {violation: leader-completeness}
seed: 1
duration: 90s
on_violation: continue
cluster: {nodes: 5, program: raft-kv}
disks: {budget: unlimited}
workload: {clients: 4, rate: 50/s, mix: {put: 50%, get: 50%}, start: 1s, stop: 88s}
faults:
  - {at: 10s, for: 75s, disk: {nodes: all, lost: 100%}}
  - {at: 35s, for: 12s, pause: [n1, n2]}
  - {at: 45s, for: 1s, power: n3}
  - {at: 46s, for: 15s, pause: [n4, n5]}
expect:
  - safety
  - {measure: lost_writes, at_most: 0}
