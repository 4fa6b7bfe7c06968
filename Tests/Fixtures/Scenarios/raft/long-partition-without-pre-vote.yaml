faultline: 1
name: long-partition-without-pre-vote
description: A node is partitioned for a long time with pre-vote off. It keeps campaigning, and its higher term deposes the leader when it rejoins.
seed: 18
duration: 30s
cluster:
  nodes: 5
  program: raft-kv
  raft: {pre_vote: false, check_quorum: false}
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
  - recovers: {within: 2s}
  - {measure: leader_changes, at_least: 2}
