faultline: 1
name: heal-slow-disk
description: A node's syncs take longer than it waits for them.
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
    dependencies: {log: true}
    healing: {interval: 3s, council: [n1, n3, n5, n6, n8]}
network:
  transport: datagram
  latency: {uniform: [1ms, 5ms]}
resources: {memory: 512MiB, idle: 128MiB}
faults:
  - {at: 30s, disk: {nodes: n4, sync: 400ms}}
expect:
  - safety
  - heals: {kinds: [disk], within: 90s}
sweep:
  vary: {cluster.nodes: [10, 100]}
