faultline: 1
name: late-joiner
description: A replica with an empty register and map starts long after the others. Merging its empty state must not erase any data.
seed: 5
duration: 30s
cluster:
  nodes: 5
  program: crdt
  crdt: {interval: 300ms, operations: 250}
network:
  latency: {uniform: [1ms, 10ms]}
faults:
  - {at: 1ms, for: 12s, crash: n5}
expect:
  - safety
  - eventually: {converges: state, within: 4s}
