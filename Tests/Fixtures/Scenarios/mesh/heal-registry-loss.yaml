faultline: 1
name: mesh-heal-registry-loss
description: Three of the five coordinators are down, so no decision can commit. Pending decisions commit once they recover.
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
    healing: {interval: 3s, coordinators: [n1, n4, n6, n9, n12]}
network:
  transport: datagram
  latency: {uniform: [1ms, 5ms]}
resources: {memory: 512MiB, idle: 128MiB}
faults:
  - {at: 20s, for: 40s, crash: [n1, n4, n12]}
  - {at: 25s, for: 60s, load: {nodes: n7, cpu: 95%, of: host}}
expect:
  - safety
  - eventually: {converges: state, within: 30s}
  - recovers: {within: 2s}
  - recovers: {during: [load], within: 55s}
  - {measure: wrong_actions, at_most: 0}
  - {measure: incidents_open, at_most: 0}
  - {measure: stale_experience, at_most: 0}
