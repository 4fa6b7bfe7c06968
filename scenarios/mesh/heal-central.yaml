faultline: 1
name: heal-central
description: One node runs all control loops, over links that duplicate and reorder messages. It crashes while handling a runaway node, and the next coordinator takes over.
duration: 110s
cluster:
  nodes: 12
  program: mesh
  restart_after: 3s
  mesh:
    topology: {small_world: {shortcuts: 1}}
    requests: 120/s
    timeout: 1s
    work: {exponential: {mean: 10ms}}
    memory: 1MiB
    healing: {interval: 3s, arrangement: central, coordinators: [n1, n3, n5, n9, n11]}
network:
  transport: datagram
  latency: {uniform: [1ms, 5ms]}
  duplication: 5%
  reordering: 5%
resources: {memory: 512MiB, idle: 128MiB}
faults:
  - {at: 15s, for: 65s, load: {nodes: n7, cpu: 97%}}
  - {at: 22s, for: 58s, crash: n1}
expect:
  - safety
  - heals: {kinds: [crash, load], within: 45s}
  - {measure: remedies, at_least: 2}
  - {measure: false_alarms, at_most: 0}
