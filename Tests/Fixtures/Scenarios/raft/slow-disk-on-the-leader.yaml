faultline: 1
name: slow-disk-on-the-leader
description: Each sync on the leader's disk takes one second. Entries still commit once enough followers to form a majority have persisted them.
seed: 32
duration: 30s
cluster:
  nodes: 5
  program: raft-kv
network:
  latency: {uniform: [1ms, 3ms]}
disks:
  sync: {uniform: [500us, 2ms]}
workload:
  clients: 4
  rate: 100/s
  mix: {put: 60%, get: 40%}
  keys: {uniform: {count: 32}}
  start: 1s
  stop: 29s
faults:
  - {at: 5s, for: 10s, disk: {nodes: leader, sync: 1s}}
  - {at: 18s, for: 4s, disk: {nodes: all, write: 200us, sync: 50ms}}
expect:
  - safety
  - linearizable
  - recovers: {within: 1s}
  - {measure: availability, at_least: 99%}
  - {measure: leader_changes, at_most: 1}
