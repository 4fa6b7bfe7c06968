# X06: Writes are timestamped with the wall clock only, so on a slow clock a write loses to writes that its replica already observed.
faultline: 1
name: x06-later-write-wins-1
description: One replica's clock is minutes ahead of the other's, and each overwrites values that it just read from the other.
seed: 1
duration: 20s
cluster:
  nodes: 2
  program: crdt
  crdt: {interval: 100ms, operations: 120}
network:
  latency: {constant: 2ms}
faults:
  - {at: 1ms, clock: {nodes: n1, step: 5m}}
expect:
  - safety
  - eventually: {converges: state, within: 4s}
