faultline: 1
name: collection-by-age
description: Replicas garbage-collect tombstones by age, as Cassandra does. A member is offline for less than that age, so no deleted key reappears.
seed: 1
# Operations end after half of the run, and a tombstone can stay for twice `collect_after`.
duration: 110s
cluster:
  nodes: 5
  program: crdt
  crdt: {objects: [map], interval: 300ms, operations: 150, collect_after: 25s}
network:
  transport: datagram
  latency: {uniform: [1ms, 40ms]}
faults:
  - {at: 24s, for: 20s, partition: {isolate: n5}}
expect:
  - safety
  - eventually: {converges: state, within: 10s}
  - {measure: collected_tombstones, at_least: 1}
