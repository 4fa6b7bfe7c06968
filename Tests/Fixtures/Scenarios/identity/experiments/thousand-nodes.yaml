faultline: 1
name: thousand-nodes
description: A 1,000-node mesh runs for an hour to measure the overhead of `identity`. Each node renews its SVID twice.
duration: 1h
cluster:
  nodes: 1000
  program: mesh
  mesh: {topology: {random: {degree: 8}}, hello: 1s}
network: {transport: datagram, latency: {uniform: [1ms, 5ms]}}
expect: [safety]
