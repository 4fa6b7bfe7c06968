faultline: 1
name: grown-sets
description: Clients add to sets and read them from followers during crashes and partitions. No acknowledged element is lost.
seed: 29
duration: 30s
cluster:
  nodes: 5
  program: raft-kv
  raft: {snapshots: {entries: 200, keep: 20}}
workload:
  clients: 5
  rate: 60/s
  mix: {add: 60%, get: 40%}
  reads: {read_index: 50%, follower: 50%}
  keys: 8
  start: 1s
  stop: 27s
faults:
  - every: 1s..3s
    between: [3s, 20s]
    one_of:
      - {crash: random, for: 1s}
      - {pause: leader, for: 1s}
      - {partition: bridge, for: 1s}
expect:
  - safety
  - linearizable
  - recovers: {within: 3s}
  - {measure: agreement_time, at_most: 2s}
