faultline: 1
name: four-nodes-split
description: Four nodes are partitioned into two pairs, so neither side has a majority. Nothing may be acknowledged until the partition heals.
seed: 2
duration: 25s
cluster:
  nodes: 4
  program: raft-kv
  raft: {election_timeout: 150ms..300ms, heartbeat: 50ms}
network:
  latency: {uniform: [1ms, 4ms]}
workload:
  clients: 4
  rate: 60/s
  mix: {put: 50%, get: 50%}
  keys: {uniform: {count: 16}}
  timeout: 2s
  start: 1s
  stop: 24s
faults:
  - {at: 8s, for: 6s, partition: {groups: [[n1, n2], [n3, n4]]}}
expect:
  - safety
  - linearizable
  - recovers: {within: 2s}
  - {measure: unavailability.max, at_least: 5s}
  - {measure: unavailability.max, at_most: 9s}
