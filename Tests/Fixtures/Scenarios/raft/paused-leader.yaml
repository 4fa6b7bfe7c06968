faultline: 1
name: paused-leader
description: The leader is paused for three seconds. It must not serve stale reads when it resumes.
seed: 15
duration: 30s
cluster:
  nodes: 5
  program: raft-kv
network:
  latency: {uniform: [1ms, 5ms]}
workload:
  clients: 4
  rate: 100/s
  mix: {put: 40%, get: 45%, cas: 10%, delete: 5%}
  keys: {zipf: {count: 32, exponent: 0.99}}
  start: 1s
  stop: 28s
  reads: {read_index: 50%, lease: 50%}
faults:
  - {at: 6s, for: 3s, pause: leader}
  - {at: 14s, for: 3s, pause: leader}
expect:
  - safety
  - linearizable
  - recovers: {within: 2s}
  - {measure: leader_changes, at_least: 3}
