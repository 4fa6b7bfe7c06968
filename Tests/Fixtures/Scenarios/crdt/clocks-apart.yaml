faultline: 1
name: clocks-apart
description: Wall clocks differ by minutes and jump. A write must win over every write that its replica has seen, regardless of the clock.
seed: 3
duration: 40s
cluster:
  nodes: 6
  program: crdt
  crdt: {interval: 250ms, fanout: 2, operations: 400}
network:
  latency: {uniform: [1ms, 20ms]}
clocks:
  drift: 0.02%
faults:
  - {at: 1ms, clock: {nodes: n1, step: 4m}}
  - {at: 1ms, clock: {nodes: n2, step: -5m}}
  - {at: 5s, clock: {nodes: n3, step: -90s}}
  - {at: 8s, clock: {nodes: [n1, n4], step: -10m}}
  - {at: 12s, for: 5s, clock: {nodes: n5, freeze: true}}
expect:
  - safety
  - eventually: {converges: state, within: 4s}
