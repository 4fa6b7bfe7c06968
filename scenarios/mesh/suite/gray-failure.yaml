faultline: 1
name: gray-failure
description: >-
  Two nodes lose many outgoing messages, but respond often enough to count as alive. Based on Huang et al., "Gray
  Failure" (HotOS 2017), section 2.1.
duration: 120s
cluster:
  nodes: 10
  program: mesh
  restart_after: 8s
  mesh:
    topology: {small_world: {shortcuts: 1}}
    requests: 200/s
    timeout: 1s
    work: {exponential: {mean: 15ms}}
    healing: {interval: 2s, handover: 300ms}
network: {transport: datagram, latency: 1ms..5ms}
faults:
  - {at: 15s, for: 95s, link: {from: [n4, n8], to: all, loss: 30%}}
expect: [safety]
