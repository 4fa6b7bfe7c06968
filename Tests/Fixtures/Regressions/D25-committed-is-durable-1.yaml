# D25: A leader counts its own copy before it is durable.
#
# hunt-datagrams failed: committed-is-durable violated at 1.759 s on n1: n1 committed entry 48 in term 1 while it was durable only on two followers, and not on n1 itself; a quorum is 3 of 5
#
# From 0 faults, 57 operations, 5 nodes and 1 min 00 s of hunt-datagrams with seed 1139886718000001
# to 0 faults, 0 operations, 2 nodes and 1.40 s, in 294 runs.
# No single fault, operation or node can be removed.
# This scenario fails with any seed on mutant D25, and passes on the unmodified code.
faultline: 1
name: d25-committed-is-durable-1
duration: 1700ms
heal_at: 1400ms
cluster:
  nodes: 2
workload:
  retry: {initial: 25ms, factor: 1, max: 25ms, jitter: 80%}
  rate: 55/s
  mix: {put: 100%, get: 0%, delete: 0%, cas: 0%}
  keys: {uniform: {count: 1}}
  start: 500ms
  only: [45]
choices:
  - {node: n1, number: 0, election_timeout: 191008082ns}
  - {node: n2, number: 0, election_timeout: 162096293ns}
  - {node: n2, number: 1, sync: 5272961ns}
expect:
  - safety
