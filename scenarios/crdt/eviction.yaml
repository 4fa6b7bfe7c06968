faultline: 1
name: eviction
description: A member keeps accepting updates during a long partition. The others evict it and collect tombstones. None of its updates are lost when it rejoins.
duration: 40s
cluster:
  nodes: 5
  program: crdt
  crdt:
    objects: [map, remove_wins_set, nested]
    interval: 300ms
    operations: 150
    evict_after: 1s
network:
  transport: datagram
  latency: {uniform: [1ms, 40ms]}
  loss: 5%
  duplication: 2%
faults:
  - {at: 4s, for: 16s, partition: {isolate: n5}}
  - {every: 3s..6s, between: [1s, 22s], one_of: [{crash: random, for: 2s}]}
expect:
  - safety
  - eventually: {converges: state, within: 10s}
  - {measure: evictions, at_least: 1}
  - {measure: lost_changes, at_most: 0}
  - {measure: tombstones, at_most: 0}
