faultline: 1
name: heal-limit
description: A node leaks memory after every restart. After two restarts, its control loop escalates to an operator and stops restarting it.
duration: 170s
cluster:
  nodes: 7
  program: mesh
  restart_after: 5s
  mesh:
    topology: {small_world: {shortcuts: 1}}
    requests: 35/s
    timeout: 1s
    work: {exponential: {mean: 10ms}}
    memory: 1MiB
    healing: {interval: 1s, coordinators: [n1, n3, n5], limit: {remediations: 2}}
network:
  transport: datagram
  latency: {uniform: [1ms, 5ms]}
resources: {memory: 512MiB, idle: 128MiB}
faults:
  - {at: 10s, for: 140s, leak: {nodes: n4, rate: 8MB/s}}
expect:
  - safety
  - {measure: remediations, at_least: 2}
  - {measure: remediations, at_most: 2}
  - {measure: repeated_remediations, at_least: 1}
  - {measure: alerts, at_least: 1}
