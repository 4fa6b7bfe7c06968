faultline: 1
name: mesh-heal-lossy-node
description: A node loses a third of its outgoing messages. During the fault it owns no keys, and routes avoid it.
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
  - {at: 20s, for: 60s, link: {from: n6, to: all, loss: 30%}}
expect:
  - safety
  - recovers: {during: [link], within: 40s}
  - {measure: wrong_actions, at_most: 0}
  - {measure: incidents_open, at_most: 0}
