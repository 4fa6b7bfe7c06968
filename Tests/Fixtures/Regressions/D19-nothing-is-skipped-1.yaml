# D19: A new leader sets nextIndex and matchIndex after it has appended to its log.
#
# hunt-partial failed: nothing-is-skipped violated at 0.207 s on n3: n3 sent n1 an AppendEntries with prevLogIndex 1, but had never sent it entry 1 of its own term (and 1 more)
#
# From 0 faults, 0 operations, 3 nodes and 1 min 00 s of hunt-partial with seed 225712202000001
# to 0 faults, 0 operations, 2 nodes and 200 ms, in 150 runs.
# No single fault, operation or node can be removed.
# This scenario fails with any seed on mutant D19, and passes on the unmodified code.
faultline: 1
name: d19-nothing-is-skipped-1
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
  - {node: n2, number: 0, election_timeout: 162096293ns}
expect:
  - safety
