faultline: 1
name: mesh-heal-leak
description: A node leaks memory. It drains and restarts before it would be killed with requests in flight.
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
  - {at: 20s, for: 60s, leak: {nodes: n6, rate: 10MB/s}}
expect:
  - safety
  - recovers: {during: [leak], within: 50s}
  - {measure: wrong_actions, at_most: 0}
  - {measure: incidents_open, at_most: 0}
