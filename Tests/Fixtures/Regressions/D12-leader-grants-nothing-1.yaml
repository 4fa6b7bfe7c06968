# D12: The current leader grants a pre-vote.
#
# hunt-partial failed: leader-grants-nothing violated at 32.961 s on n1: n1 granted n2 a pre-vote for term 7 while it led term 6; a leader should grant no votes
#
# From 18 faults, 1,839 operations, 3 nodes and 1 min 00 s of hunt-partial with seed 818161691000062
# to 1 fault, 0 operations, 2 nodes and 4.90 s, in 991 runs.
# No single fault, operation or node can be removed.
# This scenario fails with any seed on mutant D12, and passes on the unmodified code.
faultline: 1
name: d12-leader-grants-nothing-1
duration: 4900ms
heal_at: 4900ms
cluster:
  nodes: 2
workload:
  retry: {initial: 25ms, factor: 1, max: 25ms, jitter: 80%}
  rate: 55/s
  mix: {put: 100%, get: 0%, delete: 0%, cas: 0%}
  keys: {uniform: {count: 1}}
  start: 500ms
  only: [200]
faults:
  - {at: 4700ms, for: 130ms, partition: {from: n2, to: n1}}
choices:
  - {node: n1, number: 0, election_timeout: 191008082ns}
  - {node: n1, number: 2, election_timeout: 161612226ns}
  - {node: n2, number: 0, election_timeout: 162096293ns}
expect:
  - safety
