faultline: 1
name: fail-slow-disk
description: >-
  The disks of three nodes slow down without failing. Based on Gunawi et al., "Fail-Slow at Scale" (FAST 2018).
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
    dependencies: {log: true}
    healing: {interval: 2s, handover: 300ms}
network: {transport: datagram, latency: 1ms..5ms}
faults:
  - {at: 15s, for: 95s, disk: {nodes: [n2, n5, n8], sync: 400ms}}
expect: [safety]
