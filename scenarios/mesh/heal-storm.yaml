faultline: 1
name: heal-storm
description: Six nodes lose power for a minute. The lead coordinator infers a common cause, and escalates to an operator instead of moving all their keys.
duration: 110s
cluster:
  nodes: 20
  program: mesh
  restart_after: 5s
  mesh:
    topology: {small_world: {shortcuts: 1}}
    requests: 40/s
    timeout: 1s
    work: {exponential: {mean: 10ms}}
    memory: 1MiB
    healing: {interval: 3s, coordinators: [n1, n5, n9, n13, n17], storm: 15s}
network:
  transport: datagram
  latency: {uniform: [1ms, 5ms]}
resources: {memory: 512MiB, idle: 128MiB}
faults:
  - {at: 20s, for: 60s, power: [n2, n4, n6, n8, n10, n12]}
expect:
  - safety
  - {measure: remediations, at_most: 0}
  - {measure: time_to_alert, at_most: 50s}
  - {measure: alerts, at_least: 3}
