faultline: 1
name: mesh-heal-noisy-neighbour
description: A noisy neighbor uses most of a host's CPU. A restart does not help, so the node's keys fail over until the load ends.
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
  - {at: 20s, for: 60s, load: {nodes: n6, cpu: 95%, of: host}}
expect:
  - safety
  - recovers: {during: [load], within: 50s}
  - {measure: wrong_actions, at_most: 0}
  - {measure: incidents_open, at_most: 0}
