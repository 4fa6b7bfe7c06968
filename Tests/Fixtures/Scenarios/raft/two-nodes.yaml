faultline: 1
name: two-nodes
description: The two nodes of a cluster are partitioned. Neither may make progress alone.
seed: 19
duration: 30s
cluster:
  nodes: 2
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
  - {at: 8s, for: 4s, partition: halves}
  - {at: 16s, for: 3s, crash: random}
expect:
  - safety
  - linearizable
  - recovers: {within: 2s}
  - {measure: unavailability.max, at_least: 3s}
