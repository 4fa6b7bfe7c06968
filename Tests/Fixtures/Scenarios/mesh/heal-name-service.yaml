faultline: 1
name: heal-name-service
description: The name service is partitioned for longer than its TTL. Key owners keep using the expired addresses.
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
    dependencies: {upstream: [n2, n11], name_service: n12, ttl: 5s}
    healing: {interval: 3s}
network:
  transport: datagram
  latency: {uniform: [1ms, 5ms]}
resources: {memory: 512MiB, idle: 128MiB}
faults:
  - {at: 15s, for: 50s, partition: {isolate: n12}}
expect:
  - safety
  - {measure: availability, at_least: 85%}
  - {measure: diagnosis_time, at_most: 15s}
  # Until routes avoid the failed node, calls to a healthy upstream node can fail too.
  - {measure: false_alarms, at_most: 3}
  - {measure: incidents_open, at_most: 0}
