faultline: 1
name: members-away
description: Members leave and rejoin while the others remove elements. Tombstones are kept until they rejoin, and collecting them changes no value.
duration: 40s
cluster:
  nodes: 5
  program: crdt
  crdt:
    objects: [map, remove_wins_set, nested]
    interval: 300ms
    operations: 150
network:
  transport: datagram
  latency: {uniform: [1ms, 40ms]}
  loss: 5%
  duplication: 2%
faults:
  - every: 2s..4s
    between: [1s, 22s]
    one_of:
      - {partition: {isolate: random}, for: 6s, weight: 2}
      - {partition: {from: random, to: others}, for: 4s}
      - {partition: halves, for: 3s}
      - {crash: random, for: 4s}
      - {restart: random}
expect:
  - safety
  - eventually: {converges: state, within: 10s}
  - {measure: collected_tombstones, at_least: 1}
  - {measure: tombstones, at_most: 0}
  - {measure: evictions, at_most: 0}
  - {measure: changed_by_eviction, at_most: 0}
