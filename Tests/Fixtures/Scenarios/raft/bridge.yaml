faultline: 1
name: bridge
description: The leader crashes while two halves of the cluster are connected only through a bridge node.
seed: 12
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
  - {at: 6s, for: 12s, partition: bridge}
  - {at: 9s, for: 3s, crash: leader}
expect:
  - safety
  - linearizable
  - recovers: {within: 2s}
  - {measure: availability, at_least: 88%}
