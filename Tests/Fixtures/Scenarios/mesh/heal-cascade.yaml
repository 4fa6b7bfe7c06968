faultline: 1
name: mesh-heal-cascade
description: Two hosts in a busy mesh slow down, and queued requests fill their memory. Throttling keeps them running without overloading the other nodes.
seed: 1
duration: 120s
cluster:
  nodes: 12
  program: mesh
  restart_after: 5s
  mesh:
    topology: {grid: {columns: 4}}
    requests: 720/s
    timeout: 1s
    work: {exponential: {mean: 10ms}}
    memory: 2MiB
    queue: 400
    healing: {interval: 3s}
network:
  transport: datagram
  latency: {uniform: [1ms, 5ms]}
resources: {memory: 512MiB, idle: 128MiB}
faults:
  - {at: 20s, for: 60s, load: {nodes: [n6, n7], cpu: 70%, of: host}}
expect:
  - safety
  - recovers: {during: [load], within: 50s}
  - {measure: wrong_actions, at_most: 0}
  - {measure: incidents_open, at_most: 0}
