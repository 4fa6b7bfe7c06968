# D34: An older snapshot is installed over newer state.
#
# hunt-datagrams failed: commit-monotonicity violated at 2.77 s on n2: n2's commit index decreased from 124 to 121 (and 2 more)
#
# From 0 faults, 157 operations, 5 nodes and 1 min 00 s of hunt-datagrams with seed 66
# to 0 faults, 3 operations, 5 nodes and 2.60 s, in 2323 runs.
# No single fault, operation or node can be removed.
# This scenario fails with any seed on mutant D34, and passes on the unmodified code.
faultline: 1
name: d34-commit-monotonicity-1
seed: 13
duration: 2600ms
heal_at: 2600ms
cluster:
  nodes: 5
  raft:
    election_timeout: 250953373ns..401299141ns
    heartbeat: 67853091ns
    pre_vote: false
    batch: 107
    batch_size: 25664B
    in_flight: 5
    in_flight_size: 1729167B
    queue: 340
    queue_size: 1904B
    reads: 1279
    segment: 32
    snapshots: {entries: 4, keep: 0, chunk_size: 2707B, in_flight: 86B, compression: 1}
network:
  transport: datagram
  reorder_delay: {exponential: {mean: 60ms, min: 1ms}}
workload:
  retry: {initial: 25ms, factor: 1, max: 25ms, jitter: 80%}
  clients: 2
  rate: 55/s
  mix: {put: 100%, get: 0%, delete: 0%, cas: 0%}
  keys: {uniform: {count: 1}}
  start: 500ms
  only: [0, 1, 2]
choices:
  - {node: n1, number: 0, election_timeout: 373161602ns}
  - {node: n2, number: 0, election_timeout: 285031936ns}
  - {node: n3, number: 0, election_timeout: 392905898ns}
  - {node: n4, number: 0, election_timeout: 289063742ns}
  - {node: n5, number: 0, election_timeout: 325763595ns}
  - {message: AppendEntries, from: n2, to: n5, number: 34, latency: 27600510ns}
  - {message: AppendEntries, from: n2, to: n5, number: 35, latency: 13830870ns}
  - {message: InstallSnapshot, from: n2, to: n5, number: 0, reordering: true}
  - {message: InstallSnapshot, from: n2, to: n5, number: 0, reorder_delay: 57291492ns}
  - {operation: 0, client: 1}
  - {operation: 0, interval: 1935999961ns}
  - {operation: 1, client: 0}
  - {operation: 1, interval: 3375790ns}
  - {operation: 2, interval: 4028373ns}
expect:
  - safety
