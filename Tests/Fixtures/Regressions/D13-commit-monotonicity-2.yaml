# D13: A follower adopts the commit index of every message, so a delayed message lowers it.
#
# hunt-partial failed: commit-monotonicity violated at 3.703 s on n1: n1's commit index decreased from 123 to 105 (and 1 more)
#
# From 2 faults, 183 operations, 3 nodes and 1 min 00 s of hunt-partial with seed 3123260270000001
# to 1 fault, 1 operation, 3 nodes and 1.20 s, in 544 runs.
# No single fault, operation or node can be removed.
# This scenario fails with any seed on mutant D13, and passes on the unmodified code.
faultline: 1
name: d13-commit-monotonicity-2
seed: 31
duration: 1200ms
heal_at: 1200ms
cluster:
  nodes: 3
workload:
  retry: {initial: 25ms, factor: 1, max: 25ms, jitter: 80%}
  rate: 55/s
  mix: {put: 100%, get: 0%, delete: 0%, cas: 0%}
  keys: {uniform: {count: 1}}
  only: [0]
faults:
  - {at: 1s, for: 180ms, partition: {from: n1, to: [n2, n3]}}
choices:
  - {node: n1, number: 0, election_timeout: 194247095ns}
  - {node: n2, number: 0, election_timeout: 279019166ns}
  - {node: n3, number: 0, election_timeout: 224207189ns}
  - {node: n3, number: 2, election_timeout: 223616241ns}
  - {operation: 0, interval: 950226753ns}
expect:
  - safety
