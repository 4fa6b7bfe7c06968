# D01: A vote is sent before the term and vote are durable, so a restart can lose it.
#
# hunt-disks failed: promise-before-durable violated at 0.165 s on n4: n4 sent its vote for n3 in term 1 before that vote was durable: its disk held term 0 with no vote
#
# From 0 faults, 0 operations, 5 nodes and 1 min 00 s of hunt-disks with seed 776825821000001
# to 0 faults, 0 operations, 2 nodes and 200 ms, in 164 runs.
# No single fault, operation or node can be removed.
# This scenario fails with any seed on mutant D01, and passes on the unmodified code.
faultline: 1
name: d01-promise-before-durable-2
seed: 4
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
  - {node: n2, number: 0, election_timeout: 161789855ns}
expect:
  - safety
