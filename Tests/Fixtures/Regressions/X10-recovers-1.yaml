# X10: Of several simultaneous symptoms, only the first in a fixed order is diagnosed.
faultline: 1
name: x10-recovers-1
description: Background load uses a node's CPU while one of its links drops half of its messages. Both faults must be diagnosed and remediated.
seed: 1
duration: 90s
cluster:
  nodes: 6
  program: mesh
  restart_after: 3s
  mesh: {topology: ring, requests: 90/s, work: {constant: 20ms}, healing: {interval: 3s, coordinators: [n1, n5, n6], remediations: [reroute, throttle, failover]}}
network:
  transport: datagram
  latency: {constant: 2ms}
faults:
  - {at: 15s, for: 60s, load: {nodes: n3, cpu: 95%, of: host}}
  - {at: 15s, for: 60s, link: {from: n3, to: n4, loss: 50%}}
expect:
  - safety
  - recovers: {during: [load, link], within: 45s}
  - {measure: wrong_actions, at_most: 0}
