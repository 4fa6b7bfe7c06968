faultline: 1
name: heal-slow-disk
description: A node's syncs time out, and it may not hand over its keys. It responds without waiting for them until its disk recovers.
duration: 130s
cluster:
  nodes: 12
  program: mesh
  restart_after: 5s
  mesh:
    topology: {small_world: {shortcuts: 1}}
    requests: 120/s
    timeout: 1s
    work: {exponential: {mean: 10ms}}
    memory: 1MiB
    dependencies: {log: true}
    healing: {interval: 3s, remediations: [degrade]}
network:
  transport: datagram
  latency: {uniform: [1ms, 5ms]}
resources: {memory: 512MiB, idle: 128MiB}
faults:
  - {at: 15s, for: 50s, disk: {nodes: n4, sync: 400ms}}
expect:
  - safety
  - {measure: availability, at_least: 99%}
  - {measure: degraded_answers, at_least: 200}
  - {measure: false_alarms, at_most: 0}
  - {measure: incidents_open, at_most: 0}
