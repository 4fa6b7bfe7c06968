faultline: 1
name: mesh-flapping-link
description: One link of a ring flaps. Traffic takes the longer route while it is down, and no node is declared dead.
seed: 4
duration: 60s
cluster:
  nodes: 12
  program: mesh
  mesh: {topology: ring, requests: 30/s}
network:
  transport: datagram
  latency: {uniform: [1ms, 5ms]}
faults:
  - {at: 5s, for: 30s, partition: {from: n1, to: n2}, flap: {up: 2s, down: 2s}}
expect:
  - safety
  - eventually: {converges: state, within: 20s}
  - recovers: {within: 2s}
  - {measure: false_deaths, at_most: 0}
  - {measure: availability, at_least: 95.5%}
