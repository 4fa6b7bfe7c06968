faultline: 1
name: appended-lists
description: Clients append to lists during crashes and partitions. No element is lost, duplicated or reordered.
seed: 23
duration: 30s
cluster:
  nodes: 5
  program: raft-kv
  raft: {snapshots: {entries: 200, keep: 20}}
workload:
  clients: 5
  rate: 60/s
  mix: {append: 60%, get: 40%}
  keys: 8
  timeout: 3s
  start: 1s
  stop: 27s
faults:
  - every: 1s..3s
    between: [3s, 20s]
    one_of:
      - {crash: leader, for: 1s}
      - {partition: halves, for: 1s}
      - {partition: {from: leader, to: clients}, for: 800ms}
expect:
  - safety
  - linearizable
  - recovers: {within: 3s}
  - {measure: agreement_time, at_most: 2s}
