# D01: A vote is sent before the term and vote are durable, so a restart can lose it.
#
# hunt-partial failed: promise-before-durable violated at 0.192 s on n1: n1 sent its vote for n2 in term 1 before that vote was durable: its disk held term 0 with no vote
#
# From 0 faults, 0 operations, 3 nodes and 1 min 00 s of hunt-partial with seed 3790805993000001
# to 0 faults, 0 operations, 2 nodes and 200 ms, in 189 runs.
# No single fault, operation or node can be removed.
# This scenario fails with any seed on mutant D01, and passes on the unmodified code.
faultline: 1
name: d01-promise-before-durable-1
seed: 3790805993000001
duration: 10200ms
heal_at: 200ms
cluster:
  nodes: 2
workload:
  retry: {initial: 25ms, factor: 1, max: 25ms, jitter: 80%}
  rate: 55/s
  mix: {put: 100%, get: 0%, delete: 0%, cas: 0%}
  keys: {uniform: {count: 1}}
  only: [200]
choices:
  - {node: n1, number: 0, election_timeout: 299498154ns}
  - {node: n2, number: 0, election_timeout: 183719508ns}
expect:
  - safety
