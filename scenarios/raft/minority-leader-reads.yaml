faultline: 1
name: minority-leader-reads
description: Leaders that do not step down are partitioned alone or with one follower. Neither a single acknowledgment nor stale ones may confirm a read.
seed: 33
duration: 30s
cluster:
  nodes: 5
  program: raft-kv
  raft: {check_quorum: false}
network:
  latency: {uniform: [1ms, 5ms]}
workload:
  clients: 4
  rate: 150/s
  mix: {put: 40%, get: 60%}
  keys: {uniform: {count: 8}}
  start: 1s
  stop: 28s
  reads: {read_index: 60%, follower: 40%}
faults:
  - every: 2s..3s
    between: [2s, 22s]
    one_of:
      - {partition: {isolate: [n1, n2]}, for: 1500ms}
      - {partition: {isolate: [n2, n3]}, for: 1500ms}
      - {partition: {isolate: [n4, n5]}, for: 1500ms}
      - {partition: {isolate: [n3, n1]}, for: 1500ms}
      - {partition: {isolate: leader}, hold: true, for: 1500ms}
expect:
  - safety
  - linearizable
  - read_your_writes
  - recovers: {within: 2s}
