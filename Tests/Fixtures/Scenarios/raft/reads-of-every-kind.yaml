faultline: 1
name: reads-of-every-kind
description: All read modes run concurrently under crashes and partitions. Each is checked against its own consistency guarantee.
seed: 21
duration: 30s
cluster:
  nodes: 5
  program: raft-kv
network:
  latency: {uniform: [1ms, 5ms]}
workload:
  clients: 4
  rate: 100/s
  mix: {put: 30%, get: 70%}
  keys: {zipf: {count: 32, exponent: 0.99}}
  start: 1s
  stop: 28s
  reads: {log: 10%, read_index: 20%, lease: 20%, follower: 20%, session: 20%, stale: 10%}
faults:
  - every: 1s..3s
    between: [4s, 22s]
    one_of:
      - {crash: leader, for: 1s}
      - {partition: {isolate: leader}, for: 1500ms}
      - {pause: random, for: 1s}
expect:
  - safety
  - linearizable
  - read_your_writes
  - monotonic_reads
  - committed_reads
  - recovers: {within: 2s}
