faultline: 1
name: mesh-heal-runaway
description: A runaway thread uses most of a node's CPU. The node drains and restarts, which ends the thread.
seed: 1
duration: 120s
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
  - {at: 20s, for: 60s, load: {nodes: n6, cpu: 95%}}
expect:
  - safety
  - recovers: {during: [load], within: 40s}
  - {measure: wrong_actions, at_most: 0}
  - {measure: incidents_open, at_most: 0}
