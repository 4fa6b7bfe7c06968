faultline: 1
name: deaf-follower
description: In an idle cluster, one follower cannot receive from the leader. Its log is up to date, but the others keep the current leader.
seed: 34
duration: 30s
cluster:
  nodes: 5
  program: raft-kv
network:
  latency: {uniform: [1ms, 5ms]}
workload:
  clients: 4
  rate: 100/s
  mix: {get: 100%}
  keys: {uniform: {count: 32}}
  start: 1s
  stop: 28s
faults:
  - {at: 4s, for: 8s, partition: {from: leader, to: follower}}
  - {at: 16s, for: 8s, partition: {from: leader, to: follower}}
expect:
  - safety
  - recovers: {within: 1s}
  - {measure: leader_changes, at_most: 1}
  - {measure: availability, at_least: 99%}
