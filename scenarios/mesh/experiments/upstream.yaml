faultline: 1
name: heal-upstream
description: One of two upstream nodes is down.
duration: 150s
heal_at: 120s
cluster:
  nodes: 10
  program: mesh
  restart_after: 5s
  mesh:
    topology: {random: {degree: 6}}
    requests: 200/s
    timeout: 1s
    work: {exponential: {mean: 10ms}}
    memory: 1MiB
    dependencies: {upstream: [n4, n9]}
    healing: {interval: 3s, council: [n1, n3, n5, n6, n8]}
network:
  transport: datagram
  latency: {uniform: [1ms, 5ms]}
resources: {memory: 512MiB, idle: 128MiB}
faults:
  - {at: 30s, crash: n4}
expect:
  - safety
  - {measure: availability, at_least: 5%}
sweep:
  vary: {cluster.nodes: [10, 100]}
