faultline: 1
name: memory-leak
description: >-
  Half of the nodes leak memory and would be killed at about the same time. Based on the Amazon EBS incident of
  October 22, 2012.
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
    memory: 1MiB
    healing: {interval: 2s, handover: 300ms}
network: {transport: datagram, latency: 1ms..5ms}
resources: {memory: 512MiB, idle: 128MiB}
faults:
  - {at: 10s, for: 105s, leak: {nodes: [n2, n4, n6, n8, n10], rate: 8MB/s}}
expect: [safety]
