faultline: 1
name: mesh-heal-coordinators
description: The leader of the coordinator group crashes three times. Other nodes replace the dead coordinators, so the group can still fail over their keys.
seed: 1
duration: 100s
heal_at: 95s
cluster:
  nodes: 8
  program: mesh
  mesh:
    topology: {small_world: {shortcuts: 2}}
    hello: 500ms
    period: 500ms
    requests: 30/s
    timeout: 1s
    healing: {interval: 2s, coordinators: 3, replace_after: 10s}
network: {transport: datagram, latency: 1ms..5ms}
faults:
  - {at: 5s, crash: leader}
  - {at: 35s, crash: leader}
  - {at: 65s, crash: leader}
expect:
  - safety
  - recovers: {during: [crash], within: 20s}
  - redundancy: {within: 25s}
  - {measure: leader_changes, at_least: 4}
