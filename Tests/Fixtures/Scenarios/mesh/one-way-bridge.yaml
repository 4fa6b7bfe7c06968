faultline: 1
name: mesh-one-way-bridge
description: The only link between two parts of a mesh temporarily works in one direction. The sender learns of the failure, and its requests to the other side fail fast.
seed: 1
duration: 60s
cluster:
  nodes: 6
  program: mesh
  mesh: {topology: {links: [[n1, n2], [n2, n3], [n1, n3], [n3, n4], [n4, n5], [n5, n6], [n4, n6]]}, requests: 30/s}
network:
  transport: datagram
  latency: {uniform: [1ms, 5ms]}
faults:
  - {at: 5s, for: 30s, partition: {from: n3, to: n4}}
expect:
  - safety
  - eventually: {converges: state, within: 40s}
  # Requests to the other side fail until its nodes have been found alive again.
  - recovers: {within: 10s}
  - {measure: operations_unknown, at_most: 40}
