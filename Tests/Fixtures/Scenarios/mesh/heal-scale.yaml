faultline: 1
name: heal-scale
description: Background load uses a third of every CPU in a busy mesh. Spare nodes enter service, and leave once they are idle.
duration: 160s
cluster:
  nodes: 9
  program: mesh
  restart_after: 5s
  mesh:
    topology: {small_world: {shortcuts: 1}}
    requests: 100/s
    timeout: 2s
    work: {exponential: {mean: 40ms}}
    memory: 1MiB
    healing: {interval: 3s, coordinators: 3, spares: [n6, n8, n9]}
network:
  transport: datagram
  latency: {uniform: [1ms, 5ms]}
resources: {memory: 512MiB, idle: 128MiB}
faults:
  - {at: 15s, for: 70s, load: {nodes: all, cpu: 35%, of: host}}
expect:
  - safety
  - {measure: availability, at_least: 90%}
  # The requests need four CPUs, and the load leaves six nodes with 3.9. Two spares are enough.
  - {measure: remediations, at_least: 2}
  - {measure: incidents_open, at_most: 0}
