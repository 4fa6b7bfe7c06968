# D29: Installing a snapshot sets the current term to the snapshot's term.
faultline: 1
name: d29-term-monotonicity-1
description: A server restarts right after a leader change and receives a snapshot from the previous term. Its term must not decrease.
seed: 1
duration: 12s
cluster:
  nodes: 3
  program: raft-kv
  raft:
    snapshots: {entries: 100, keep: 20, chunk_size: 512B, in_flight: 2KiB}
network:
  latency: {uniform: [1ms, 5ms]}
disks: {sync: 1ms}
workload:
  retry: {initial: 25ms, factor: 1, max: 25ms, jitter: 80%}
  clients: 4
  rate: 200/s
  mix: {put: 60%, get: 30%, cas: 10%}
  keys: {uniform: {count: 200}}
  start: 1s
  stop: 11s
faults:
  - {at: 2s, for: 6s, crash: n3}
  - {at: 7500ms, for: 4s, partition: {isolate: leader}}
expect:
  - safety
