faultline: 1
name: phi-accrual
description: A leaf of a tree crashes. Its parent suspects it as soon as its hellos are overdue.
duration: 50s
cluster:
  nodes: 13
  program: mesh
  mesh: {topology: {tree: {children: 3}}, phi: 8, requests: 20/s}
network:
  transport: datagram
  latency: {uniform: [1ms, 20ms]}
faults:
  - {at: 5s, for: 25s, crash: n12}
expect:
  - safety
  - {measure: detection_time, at_most: 1s}
  - eventually: {converges: state, within: 20s}
