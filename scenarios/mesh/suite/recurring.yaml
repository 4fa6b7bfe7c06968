faultline: 1
name: recurring
description: >-
  Another tenant saturates the CPU of one host after another. A restart is slow and never helps; a failover always
  does. Based on Zhang et al., "CPI²" (EuroSys 2013).
duration: 240s
cluster:
  nodes: 10
  program: mesh
  restart_after: 45s
  mesh:
    topology: {small_world: {shortcuts: 1}}
    requests: 100/s
    timeout: 1s
    work: {exponential: {mean: 30ms}}
    healing: {interval: 2s, handover: 300ms}
network: {transport: datagram, latency: 1ms..5ms}
faults:
  - {every: 8s..16s, between: [10s, 210s], one_of: [{load: {nodes: random, cpu: 95%, of: host}, for: 25s}]}
expect: [safety]
