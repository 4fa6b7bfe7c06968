faultline: 1
name: mesh-lossy-links
description: All links drop 10 % of their messages, and some drop a third. Suspicions are refuted, and most requests still succeed.
seed: 5
duration: 60s
cluster:
  nodes: 16
  program: mesh
  mesh: {topology: {grid: {columns: 4}}, requests: 30/s}
network:
  transport: datagram
  latency: {uniform: [1ms, 10ms]}
faults:
  - {at: 5s, for: 30s, link: {from: all, to: all, loss: 10%}}
  - {at: 10s, for: 15s, link: {from: n6, to: all, loss: 30%}}
expect:
  - safety
  - eventually: {converges: state, within: 20s}
  - recovers: {within: 2s}
  - {measure: availability, at_least: 70%}
  - {measure: false_deaths, at_most: 3}
