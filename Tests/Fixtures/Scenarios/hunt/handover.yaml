faultline: 1
name: hunt-handover
description: No failures, only leadership transfers and membership changes, requested slightly faster than they complete. Clients should be almost unaffected.
seed: 1
duration: 60s
cluster:
  nodes: 5
  raft: {voters: [n1, n2, n3], snapshots: {entries: 100, keep: 20}}
network:
  latency: {lognormal: {median: 1ms, p99: 10ms}}
disks:
  sync: {exponential: {min: 300us, mean: 1ms}}
workload:
  clients: 6
  rate: 100/s
  mix: {put: 50%, get: 35%, cas: 15%}
  reads: {read_index: 50%, lease: 50%}
  keys: {zipf: {count: 12, exponent: 0.8}}
  start: 1s
  stop: 59s
faults:
  - every: 200ms..1500ms
    between: [2s, 55s]
    one_of:
      - {transfer_leadership: all, weight: 4}
      - {transfer_leadership: random, weight: 3}
      - {membership: {turn: random}, weight: 3}
      - {membership: {turn: some}}
      - {membership: {remove: leader}, weight: 2}
expect:
  - safety
  - linearizable
  - read_your_writes
  - monotonic_reads
  - monotonic_writes
  - committed_reads
  - {measure: lost_writes, at_most: 0}
  - recovers: {within: 500ms}
  - eventually: {converges: state, within: 2s}
  - {measure: leadership_transfers, at_least: 5}
  - {measure: membership_changes_open, at_most: 0}
  - {measure: unavailability, at_most: 1s}
