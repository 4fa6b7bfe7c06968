# F05: Hellos received while a link is marked down offset its earlier losses, so a link with 50 % loss looks healthy.
faultline: 1
name: f05-thrash-1
description: A link drops most messages and is repeatedly declared dead. Traffic must stay rerouted while the loss continues.
seed: 1
duration: 10m
cluster:
  nodes: 4
  program: mesh
  mesh: {topology: ring, requests: 20/s, hello: 50ms, healing: {interval: 3s, coordinators: [n1, n2, n3], remediations: [reroute]}}
network:
  transport: datagram
  latency: {constant: 2ms}
faults:
  - {at: 15s, for: 570s, link: {from: n3, to: n4, loss: 70%}}
expect:
  - safety
  - {measure: thrash, at_most: 0}
