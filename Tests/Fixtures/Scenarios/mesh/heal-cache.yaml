faultline: 1
name: heal-cache
description: A leak and a cache together would exhaust a node's memory. Clearing the cache is enough, so the node is not restarted.
duration: 80s
cluster:
  nodes: 12
  program: mesh
  restart_after: 5s
  mesh:
    topology: {small_world: {shortcuts: 1}}
    requests: 180/s
    timeout: 1s
    work: {exponential: {mean: 10ms}}
    memory: 1MiB
    dependencies: {upstream: [n11, n12], cache: 250MiB, entry: 512KiB}
    healing: {interval: 3s}
network:
  transport: datagram
  latency: {uniform: [1ms, 5ms]}
resources: {memory: 512MiB, idle: 128MiB}
faults:
  - {at: 40s, for: 30s, leak: {nodes: n4, rate: 5MB/s}}
expect:
  - safety
  - {measure: availability, at_least: 99.9%}
  - {measure: remediations, at_least: 1}
  - {measure: remediations_per_incident, at_most: 1}
  - {measure: false_alarms, at_most: 0}
