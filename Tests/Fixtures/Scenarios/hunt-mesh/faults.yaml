faultline: 1
name: hunt-mesh
description: Overlapping crashes, restarts, pauses, packet loss and partitions in a mesh without healing.
seed: 1
duration: 90s
cluster:
  nodes: 12
  program: mesh
  restart_after: 1s
  mesh:
    topology: {grid: {columns: 4}}
    requests: 20/s
network:
  transport: datagram
  latency: {uniform: [1ms, 8ms]}
  loss: 1%
  duplication: 1%
  reordering: 2%
  reorder_delay: 20ms
faults:
  - every: 1s..4s
    between: [3s, 55s]
    swarm: true
    one_of:
      - {crash: random, for: 6s, weight: 4}
      - {crash: some, for: 4s, weight: 2}
      - {restart: random, weight: 4}
      - {restart: some, weight: 2}
      - {pause: random, for: 4s, weight: 3}
      - {partition: halves, for: 4s, weight: 2}
      - {partition: {isolate: random}, for: 5s, weight: 3}
      - {partition: {isolate: some}, for: 4s, weight: 2}
      - {partition: {from: random, to: others}, for: 5s, weight: 2}
      - {link: {from: random, to: all, loss: 60%}, for: 5s, weight: 2}
      - {link: {from: all, to: all, loss: 20%}, for: 4s}
expect:
  - safety
  # After a heal, a node can still have a suspicion that no other node received. With 12 nodes, it times out after 3
  # × ⌈log₂ 13⌉ = 12 one-second periods. The resulting death notice is refuted within a few more.
  - eventually: {converges: state, within: 20s}
  - recovers: {within: 5s}
  - {measure: availability, at_least: 30%}
