faultline: 1
name: flapping
description: >-
  Hosts repeatedly stall for a few seconds, and recover before a remediation takes effect. Based on Dean and
  Barroso, "The Tail at Scale" (2013), on background activities.
duration: 120s
cluster:
  nodes: 10
  program: mesh
  restart_after: 8s
  mesh:
    topology: {small_world: {shortcuts: 1}}
    requests: 200/s
    timeout: 1s
    work: {exponential: {mean: 15ms}}
    healing: {interval: 2s, handover: 300ms}
network: {transport: datagram, latency: 1ms..5ms}
faults:
  - {every: 4s..8s, between: [10s, 110s], one_of: [{load: {nodes: some, cpu: 72%, of: host}, for: 6s}]}
expect: [safety]
