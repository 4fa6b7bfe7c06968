faultline: 1
name: damaged-disks
description: Torn writes, corruption, lost syncs, full disks and misdirected writes in a cluster that crashes repeatedly.
seed: 1
duration: 40s
cluster:
  nodes: 5
network:
  latency: {uniform: [1ms, 5ms]}
disks:
  sync: {exponential: {min: 500us, mean: 2ms}}
workload:
  clients: 4
  rate: 100/s
  value_size: 700B
  mix: {put: 40%, get: 40%, delete: 5%, cas: 15%}
  keys: {zipf: {count: 32, exponent: 0.9}}
  start: 1s
  stop: 39s
faults:
  - every: 300ms..900ms
    between: [3s, 28s]
    one_of:
      - {crash: random, for: 500ms}
      - {restart: leader}
      - {restart: all}
      - {restart: minority}
      - {wipe: random, for: 400ms}
      - {damage: random}
      - {damage: {nodes: leader, records: 3}}
      - {disk: {nodes: random, lost: 50%}, for: 2s}
      - {disk: {nodes: random, misdirected: 5%}, for: 2s}
      - {disk: {nodes: random, stall: true}, for: 300ms}
      - {disk: {nodes: random, full: true}, for: 300ms}
      - {disk: {nodes: random, failure: 20%}, for: 500ms}
      - {partition: halves, for: 500ms}
expect:
  - safety
  - linearizable
  - recovers: {within: 3s}
  - {measure: operations_ok, at_least: 500}
