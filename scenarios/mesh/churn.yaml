faultline: 1
name: churn
description: Every few seconds, a node leaves a scale-free mesh and rejoins later. Each node hands over its keys before it stops.
duration: 110s
cluster:
  nodes: 20
  program: mesh
  restart_after: 5s
  mesh:
    topology: {scale_free: {links: 3}}
    requests: 40/s
    timeout: 1s
    work: {exponential: {mean: 10ms}}
    memory: 1MiB
    healing: {interval: 3s}
network:
  transport: datagram
  latency: {uniform: [1ms, 5ms]}
resources: {memory: 512MiB, idle: 128MiB}
faults:
  - {every: 4s..8s, between: [10s, 70s], one_of: [{leave: {nodes: random}, for: 20s}]}
expect:
  - safety
  - {measure: availability, at_least: 95%}
  - eventually: {converges: state, within: 30s}
