faultline: 1
name: mesh-partition
description: A mesh is partitioned in halves until each declares the other dead. After the partition heals, all nodes see each other as alive.
seed: 2
duration: 100s
cluster:
  nodes: 20
  program: mesh
  mesh: {topology: {grid: {columns: 5}}, requests: 30/s}
network:
  transport: datagram
  latency: {uniform: [1ms, 5ms]}
faults:
  - {at: 10s, for: 35s, partition: halves}
expect:
  - safety
  - eventually: {converges: state, within: 40s}
  - recovers: {within: 5s}
  - {measure: false_deaths, at_least: 1}
