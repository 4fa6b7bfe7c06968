faultline: 1
name: runaway
description: >-
  Bad input makes one process after another spin until it is restarted. Based on the Stack Overflow outage of July
  20, 2016, which was caused by a regular expression.
duration: 120s
cluster:
  nodes: 10
  program: mesh
  restart_after: 8s
  mesh:
    topology: {small_world: {shortcuts: 1}}
    requests: 200/s
    timeout: 1s
    work: {exponential: {mean: 25ms}}
    healing: {interval: 2s, handover: 300ms}
network: {transport: datagram, latency: 1ms..5ms}
faults:
  - {every: 8s..14s, between: [10s, 60s], one_of: [{load: {nodes: random, cpu: 95%}, for: 60s}]}
expect: [safety]
