faultline: 1
name: clients-cut-off
description: The cluster is healthy but unreachable. All clients are partitioned, then half of them from the leader only, and then two clients lose all responses.
seed: 4
duration: 30s
cluster:
  nodes: 3
  program: raft-kv
network:
  latency: {uniform: [1ms, 5ms]}
workload:
  clients: 4
  rate: 80/s
  mix: {put: 50%, get: 40%, cas: 10%}
  keys: {uniform: {count: 64}}
  start: 1s
  stop: 29s
faults:
  - {at: 4s, for: 2s, partition: {isolate: clients}}
  - {at: 9s, for: 4s, partition: {from: [c1, c2], to: leader}}
  - {at: 15s, for: 3s, partition: {from: all, to: [c3, c4]}}
  - {at: 20s, for: 2s, partition: {groups: [[c1, n1], [c2, c3, n2], [n3]]}}
expect:
  - safety
  - linearizable
  - recovers: {within: 2s}
  - {measure: leader_changes, at_most: 6}
  - {measure: unavailability.max, at_least: 1s}
