faultline: 1
name: zone-loses-power
description: In a three-zone cluster, the leader's zone loses power, then one zone is partitioned, then all are, and then all lose power. No acknowledged write is lost.
seed: 3
duration: 32s
cluster:
  nodes: 5
  program: raft-kv
  raft: {election_timeout: 150ms..300ms, heartbeat: 50ms}
  zones: {east: [n1, n2], middle: [n3, n4], west: [n5]}
  racks: {upper: n1, lower: n2}
network:
  latency: {uniform: [1ms, 4ms]}
  links:
    - {from: [n1, n2, n3, n4], to: n5, latency: {uniform: [8ms, 12ms]}}
    - {from: n5, to: [n1, n2, n3, n4], latency: {uniform: [8ms, 12ms]}}
disks:
  sync: {lognormal: {median: 2ms, p99: 12ms}}
  lost: 2%
workload:
  clients: 4
  rate: 80/s
  mix: {put: 50%, get: 40%, delete: 5%, cas: 5%}
  keys: {uniform: {count: 64}}
  start: 1s
  stop: 31s
faults:
  - {at: 4s, for: 2s, power: {zone: leader}}
  - {at: 9s, for: 2s, partition: {isolate: {zone: random}}}
  - {at: 13s, for: 1s, partition: zones}
  - {at: 17s, for: 500ms, power: all}
  - {at: 20s, for: 3s, power: {rack: random}}
expect:
  - safety
  - linearizable
  - recovers: {within: 3s}
  - {measure: availability, at_least: 70%}
