faultline: 1
name: mesh-heal-partition
description: A corner of the mesh is partitioned for a minute. Its keys fail over, and both sides merge their experience afterward.
seed: 1
duration: 120s
cluster:
  nodes: 12
  program: mesh
  restart_after: 3s
  mesh:
    topology: {grid: {columns: 4}}
    requests: 120/s
    work: {exponential: {mean: 20ms}}
    memory: 1MiB
    healing: {interval: 3s}
network:
  transport: datagram
  latency: {uniform: [1ms, 5ms]}
resources: {memory: 512MiB, idle: 128MiB}
faults:
  - {at: 20s, for: 60s, partition: {groups: [[n1, n2, n5], [n3, n4, n6, n7, n8, n9, n10, n11, n12]]}}
  - {at: 30s, for: 20s, load: {nodes: n1, cpu: 95%, of: host}}
expect:
  - safety
  - recovers: {during: [partition], within: 50s}
  - eventually: {converges: state, within: 30s}
  - {measure: stale_experience, at_most: 0}
  - {measure: wrong_actions, at_most: 0}
  - {measure: incidents_open, at_most: 0}
