# D13: A follower adopts the commit index of every message, so a delayed message lowers it.
#
# hunt-datagrams failed: commit-monotonicity violated at 0.579 s on n2: n2's commit index decreased from 3 to 1 (and 1 more)
#
# From 0 faults, 3 operations, 5 nodes and 1 min 00 s of hunt-datagrams with seed 3671405907000001
# to 0 faults, 1 operation, 3 nodes and 600 ms, in 429 runs.
# No single fault, operation or node can be removed.
# This scenario fails with any seed on mutant D13, and passes on the unmodified code.
faultline: 1
name: d13-commit-monotonicity-1
seed: 2
duration: 600ms
heal_at: 600ms
cluster:
  nodes: 3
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
  only: [0]
choices:
  - {node: n1, number: 0, election_timeout: 233507078ns}
  - {node: n2, number: 0, election_timeout: 186572753ns}
  - {node: n3, number: 0, election_timeout: 284412850ns}
  - {message: AppendEntries, from: n2, to: n3, number: 7, latency: 16323854ns}
  - {operation: 0, interval: 14849523ns}
expect:
  - safety
