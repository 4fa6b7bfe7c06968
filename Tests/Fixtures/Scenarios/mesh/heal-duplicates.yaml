faultline: 1
name: mesh-heal-duplicates
description: Every message is duplicated, some with a long delay, while the keys of two nodes fail over and back. A duplicated request may be served by two successive owners, but gets one response.
seed: 1
duration: 100s
cluster:
  nodes: 7
  program: mesh
  restart_after: 2s
  mesh:
    topology: full
    requests: 100/s
    timeout: 20s
    work: {exponential: {mean: 10ms}}
    queue: 400
    healing: {interval: 1s, thresholds: {loss: 90%, latency: 900s}, remediations: [failover, release]}
network: {transport: datagram, latency: {uniform: [1ms, 5ms]}, duplication: 100%, reordering: 30%, reorder_delay: 1s..4s}
resources: {memory: 512MiB, idle: 128MiB}
faults:
  - {at: 20s, for: 40s, load: {nodes: [n2, n5], cpu: 95%, of: host}}
expect:
  - safety
  - recovers: {during: [load], within: 35s}
  - {measure: wrong_actions, at_most: 0}
