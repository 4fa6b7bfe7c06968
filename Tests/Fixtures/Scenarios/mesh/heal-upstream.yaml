faultline: 1
name: heal-upstream
description: One of two upstream nodes goes down, then both. Key owners first switch to the remaining one, then return degraded responses.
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
    dependencies: {upstream: [n11, n12]}
    healing: {interval: 3s}
network:
  transport: datagram
  latency: {uniform: [1ms, 5ms]}
resources: {memory: 512MiB, idle: 128MiB}
faults:
  - {at: 15s, for: 50s, crash: n11}
  - {at: 40s, for: 25s, crash: n12}
expect:
  - safety
  - {measure: availability, at_least: 80%}
  - {measure: degraded_answers, at_least: 500}
  # Until routes avoid the failed node, calls to a healthy upstream node can fail too.
  - {measure: false_alarms, at_most: 3}
  - {measure: incidents_open, at_most: 0}
