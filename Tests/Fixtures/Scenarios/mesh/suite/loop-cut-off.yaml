faultline: 1
name: loop-cut-off
description: >-
  A coordinator is partitioned while two other nodes are overloaded. Based on the Google Cloud
  incident of June 2, 2019, in which the network failure also hindered the tools needed to repair it.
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
  - {at: 15s, for: 95s, load: {nodes: [n4, n8], cpu: 95%, of: host}}
  - {at: 14s, for: 60s, partition: {isolate: n1}}
expect: [safety]
