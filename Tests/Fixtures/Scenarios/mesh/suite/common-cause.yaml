faultline: 1
name: common-cause
description: >-
  All hosts lose most of their CPU at once, so there is no healthy failover target. Based on Epic Games, "Epic
  Services & Stability Update" (January 2018), on the patches against Meltdown.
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
  - {at: 20s, for: 90s, load: {nodes: all, cpu: 66%, of: host}}
expect: [safety]
