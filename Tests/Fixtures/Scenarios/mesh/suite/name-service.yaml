faultline: 1
name: name-service
description: >-
  The name service is partitioned for longer than its TTL. Based on Moura et al., "When the Dike Breaks" (IMC 2018),
  on caches during attacks on DNS.
duration: 100s
cluster:
  nodes: 10
  program: mesh
  restart_after: 8s
  mesh:
    topology: {small_world: {shortcuts: 1}}
    requests: 120/s
    timeout: 1s
    work: {exponential: {mean: 15ms}}
    dependencies: {upstream: [n2, n6], name_service: n10, ttl: 5s}
    healing: {interval: 2s, handover: 300ms}
network: {transport: datagram, latency: 1ms..5ms}
faults:
  - {at: 20s, for: 60s, partition: {isolate: n10}}
expect: [safety]
