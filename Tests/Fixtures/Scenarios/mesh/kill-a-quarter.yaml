faultline: 1
name: mesh-kill-a-quarter
description: A quarter of the nodes are killed simultaneously and stay down. The survivors detect this and keep running.
seed: 9
duration: 60s
heal_at: 59s
cluster:
  nodes: 32
  program: mesh
  mesh: {topology: {random: {degree: 8, seed: 2}}, requests: 60/s, targets: round_robin}
network:
  transport: datagram
  latency: {uniform: [1ms, 5ms]}
faults:
  - {at: 10s, for: 49s, crash: [n2, n6, n10, n14, n18, n22, n26, n30]}
expect:
  - safety
  - {measure: detection_time.p90, at_most: 20s}
  - {measure: availability, at_least: 70%}
  - {measure: false_deaths, at_most: 5}
