faultline: 1
name: unreliable-datagrams
description: Messages are continuously lost, duplicated and reordered on every link.
seed: 14
duration: 30s
cluster:
  nodes: 3
  program: raft-kv
network:
  transport: datagram
  latency: {exponential: {mean: 5ms, min: 1ms}}
  loss: 5%
  duplication: 5%
  reordering: 10%
  reorder_delay: {uniform: [5ms, 50ms]}
workload:
  clients: 4
  rate: 100/s
  mix: {put: 40%, get: 45%, cas: 10%, delete: 5%}
  keys: {zipf: {count: 32, exponent: 0.99}}
  start: 1s
  stop: 28s
expect:
  - safety
  - linearizable
  - {measure: availability, at_least: 90%}
