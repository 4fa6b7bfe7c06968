# Reported in https://github.com/sofastack/sofa-jraft/pull/34
faultline: 1
name: leases-end-before-the-next-leader
description: >-
  A leader that serves lease reads is partitioned. Its lease expires before a new leader is elected, so no client
  reads a stale value.
duration: 70s
cluster: {nodes: [a, b, c], program: raft-kv, raft: {election_timeout: 10s..11s, heartbeat: 1s, initial_state: {leader: a}}}
workload: {clients: 4, rate: 50/s, mix: {put: 50%, get: 50%}, reads: lease, keys: 4, start: 1s, stop: 68s}
faults:
  - {at: 20s, for: 7s, partition: {isolate: c}}
  - {at: 27s, for: 30s, partition: {isolate: a}}
expect:
  - safety
  - linearizable
  - {measure: failover_time, at_least: 8s}
