faultline: 1
name: mesh-long-way
description: A ring of 560 nodes has routes of up to 280 hops. Long routes must not be mistaken for routing loops.
seed: 1
duration: 16s
cluster:
  nodes: 560
  program: mesh
  mesh: {topology: ring, hello: none, dead_contact: 0, suspicion: 0, requests: 50/s, timeout: 4s, period: 3s, probe_timeout: 1s}
network:
  transport: datagram
  latency: {constant: 1ms}
expect:
  - safety
  - {measure: false_deaths, at_most: 0}
  - {measure: availability, at_least: 99.9%}
