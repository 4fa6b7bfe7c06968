faultline: 1
name: mesh-heal-stalled-disk
description: A coordinator's disk stalls, and a node crashes. Only work that the coordinator must persist blocks on the disk.
seed: 1
duration: 130s
cluster:
  nodes: 7
  program: mesh
  restart_after: 2s
  mesh:
    topology: full
    requests: 50/s
    work: {exponential: {mean: 5ms}}
    healing: {interval: 3s, coordinators: [n1, n2, n3]}
network: {transport: datagram, latency: {uniform: [1ms, 5ms]}}
resources: {memory: 512MiB, idle: 128MiB}
faults:
  - {at: 20s, for: 80s, disk: {nodes: n1, stall: true}}
  - {at: 30s, for: 60s, crash: n7}
expect:
  - safety
  - recovers: {during: [crash], within: 40s}
  - {measure: wrong_actions, at_most: 0}
  - {measure: false_deaths, at_most: 0}
