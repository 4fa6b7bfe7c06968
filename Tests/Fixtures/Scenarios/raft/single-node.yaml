faultline: 1
name: single-node
description: A single-node cluster crashes and recovers every acknowledged write.
seed: 20
duration: 30s
cluster:
  nodes: 1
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
  - {at: 8s, for: 1s, crash: n1}
  - {at: 18s, restart: n1}
expect:
  - safety
  - linearizable
  - recovers: {within: 1s}
