faultline: 1
name: mesh-slow-links
description: Link latency temporarily rises to between 100 and 500 ms, above the probe timeout. Nodes use indirect probes, and no node is permanently declared dead.
seed: 6
duration: 70s
cluster:
  nodes: 16
  program: mesh
  mesh: {topology: {grid: {columns: 4}}, requests: 30/s, timeout: 4s}
network:
  transport: datagram
  latency: {uniform: [1ms, 10ms]}
faults:
  - {at: 5s, for: 20s, link: {from: all, to: all, latency: 100ms..500ms}}
expect:
  - safety
  - eventually: {converges: state, within: 40s}
  - recovers: {within: 5s}
  - {measure: availability, at_least: 97%}
  - {measure: false_deaths, at_most: 3}
