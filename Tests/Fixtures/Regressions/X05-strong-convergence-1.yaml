# X05: A register that was never written wins over a written one when the two merge.
faultline: 1
name: x05-strong-convergence-1
description: Two replicas update registers and maps, leaving some unwritten, while n1 cannot receive from n2. Then the link heals.
seed: 10
duration: 10s
cluster:
  nodes: 2
  program: crdt
  crdt: {interval: 200ms, operations: 60}
network:
  latency: {constant: 2ms}
faults:
  - {at: 1ms, for: 7s, link: {from: n2, to: n1, loss: 100%}}
expect:
  - safety
  - eventually: {converges: state, within: 2s}
