faultline: 1
name: randomised-limits
description: Random faults, with timeouts and limits that are randomized per seed and sometimes extremely small.
seed: 22
duration: 30s
cluster:
  nodes: 5
  program: raft-kv
  raft: {randomize: true}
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
  - every: 1s..3s
    between: [4s, 22s]
    one_of:
      - {crash: random, for: 1s}
      - {pause: leader, for: 1s}
      - {partition: halves, for: 1s}
expect:
  - safety
  - linearizable
  - recovers: {within: 5s}
