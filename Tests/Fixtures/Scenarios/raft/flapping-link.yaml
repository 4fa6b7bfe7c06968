faultline: 1
name: flapping-link
description: The links between the leader and the other nodes repeatedly fail and recover, in one or both directions.
seed: 13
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
  - every: 300ms..900ms
    between: [5s, 22s]
    one_of:
      - {partition: {isolate: leader}, for: 150ms}
      - {partition: {from: leader, to: others}, for: 250ms}
      - {partition: {from: others, to: leader}, for: 250ms}
expect:
  - safety
  - linearizable
  - recovers: {within: 2s}
