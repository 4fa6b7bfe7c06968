faultline: 1
name: all-types
description: Replicas update one object of each type during partitions and restarts. They keep few deltas, so they catch up by comparing digests.
duration: 40s
cluster:
  nodes: 5
  program: crdt
  crdt:
    objects: [counter, balance, set, register, map, grow_only_set, two_phase_set, remove_wins_set, multi_value, nested, text]
    interval: 300ms
    deltas: 4
    operations: 250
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
