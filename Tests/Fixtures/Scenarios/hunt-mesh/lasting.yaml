faultline: 1
name: hunt-lasting
description: One fault at a time, each lasting minutes, which is longer than any remediation action. The mesh must recover and stay healthy.
seed: 1
duration: 800s
cluster:
  nodes: 6
  program: mesh
  restart_after: 3s
  mesh:
    topology: {grid: {columns: 3}}
    requests: 50/s
    work: {constant: 20ms}
    healing: {interval: 3s}
network:
  transport: datagram
  latency: {uniform: [1ms, 5ms]}
faults:
  - {at: 15s, for: 150s, load: {nodes: random, cpu: 95%, of: host}}
  - {at: 200s, for: 150s, link: {from: n2, to: n5, loss: 50%}}
  - {at: 385s, for: 150s, crash: random}
  - {at: 570s, for: 150s, pause: random}
expect:
  - safety
  - recovers: {during: [crash, pause, load, link], within: 60s}
  - eventually: {converges: state, within: 30s}
  - recovers: {within: 10s}
  - {measure: incidents_open, at_most: 0}
  - {measure: stale_experience, at_most: 0}
