faultline: 1
name: mesh-heal-crash
description: Nodes are down for a minute. Their keys fail over to other nodes until they return to service.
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
  - {at: 20s, for: 60s, crash: [n4, n9]}
expect:
  - safety
  - recovers: {during: [crash], within: 40s}
  - eventually: {converges: state, within: 30s}
  - {measure: stale_experience, at_most: 0}
  - {measure: wrong_actions, at_most: 0}
  - {measure: incidents_open, at_most: 0}
