faultline: 1
name: cascading-crashes
description: Nodes crash one at a time until a bare majority is left. Each restarts later.
seed: 11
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
faults:
  - {at: 5s, for: 12s, crash: leader}
  - {at: 9s, for: 12s, crash: leader}
  - {at: 22s, for: 1s, crash: leader}
expect:
  - safety
  - linearizable
  - recovers: {within: 2s}
  - {measure: leader_changes, at_least: 3}
