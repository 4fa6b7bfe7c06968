faultline: 1
name: mesh-heal-kill-a-quarter
description: A quarter of the nodes are killed simultaneously and stay down. The coordinators fail over their keys, a few nodes per minute.
seed: 1
duration: 150s
heal_at: 149s
cluster:
  nodes: 32
  program: mesh
  mesh:
    topology: {random: {degree: 8, seed: 2}}
    requests: 160/s
    work: {exponential: {mean: 20ms}}
    memory: 1MiB
    healing: {interval: 3s, coordinators: [n1, n8, n15, n23, n31]}
network:
  transport: datagram
  latency: {uniform: [1ms, 5ms]}
resources: {memory: 512MiB, idle: 128MiB}
faults:
  - {at: 20s, crash: [n2, n6, n10, n14, n18, n22, n26, n30]}
expect:
  - safety
  - recovers: {during: [crash], within: 60s}
  - {measure: wrong_actions, at_most: 0}
  - {measure: availability, at_least: 90%}
