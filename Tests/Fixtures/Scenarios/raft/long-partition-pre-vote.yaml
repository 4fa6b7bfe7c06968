faultline: 1
name: long-partition-pre-vote
description: A node is partitioned for fifteen seconds. It only requests pre-votes, so it rejoins without disrupting the cluster.
seed: 18
duration: 30s
cluster:
  nodes: 5
  program: raft-kv
  raft: {pre_vote: true, check_quorum: true}
network:
  latency: {uniform: [1ms, 5ms]}
workload:
  clients: 4
  rate: 100/s
  mix: {put: 40%, get: 45%, cas: 10%, delete: 5%}
  keys: {zipf: {count: 32, exponent: 0.99}}
  start: 1s
  stop: 28s
faults:
  - {at: 5s, for: 15s, partition: {isolate: follower}}
expect:
  - safety
  - linearizable
  - recovers: {within: 1s}
  - {measure: leader_changes, at_most: 1}
