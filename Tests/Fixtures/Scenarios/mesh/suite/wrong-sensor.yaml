faultline: 1
name: wrong-sensor
description: >-
  All nodes get false readings that their memory is nearly full. Based on Kubernetes issue 43916, in which the page
  cache counts as used memory and pods are evicted.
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
resources: {memory: 512MiB, idle: 128MiB}
faults:
  - {at: 15s, for: 95s, sensor: {nodes: all, memory: 95%}}
expect: [safety]
