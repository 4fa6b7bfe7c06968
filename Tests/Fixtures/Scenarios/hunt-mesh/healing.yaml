faultline: 1
name: hunt-healing
description: Crashes, partitions, packet loss, CPU load and memory leaks, one at a time, in a self-healing mesh.
seed: 1
duration: 200s
cluster:
  nodes: 12
  program: mesh
  restart_after: 3s
  mesh:
    topology: {grid: {columns: 4}}
    requests: 120/s
    work: {exponential: {mean: 20ms}}
    memory: 1MiB
    healing: {interval: 3s}
network:
  transport: datagram
  latency: {uniform: [1ms, 5ms]}
resources: {memory: 512MiB, idle: 128MiB}
faults:
  - every: 8s..20s
    between: [15s, 90s]
    swarm: true
    one_of:
      - {crash: random, for: 15s}
      - {restart: random}
      - {load: {nodes: random, cpu: 95%}, for: 25s}
      - {leak: {nodes: random, rate: 10MB/s}, for: 20s}
      - {link: {from: random, to: all, loss: 30%}, for: 25s}
      - {partition: {isolate: random}, for: 12s}
expect:
  - safety
  - eventually: {converges: state, within: 30s}
  - recovers: {within: 10s}
  - {measure: incidents_open, at_most: 0}
  - {measure: stale_experience, at_most: 0}
  # A second fault may hit the same node within a minute and need the same action. A thrashing loop repeats actions
  # more often.
  - {measure: thrash, at_most: 12}
  - {measure: availability, at_least: 50%}
