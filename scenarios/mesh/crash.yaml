faultline: 1
name: mesh-crash
description: Mesh nodes crash and restart. The others detect this with probes, gossip the change, and route around them.
seed: 3
duration: 60s
cluster:
  nodes: 24
  program: mesh
  mesh: {topology: {random: {degree: 5}}, requests: 40/s}
network:
  transport: datagram
  latency: {uniform: [1ms, 5ms]}
  loss: 0.5%
faults:
  - {at: 5s, for: 25s, crash: n7}
  - {at: 12s, for: 25s, crash: [n3, n18]}
expect:
  - safety
  - eventually: {converges: state, within: 30s}
  - recovers: {within: 5s}
  - {measure: detection_time.p50, at_most: 12s}
  - {measure: availability, at_least: 85%}
