# D25: A leader counts its own copy before it is durable.
#
# hunt-datagrams failed: committed-is-durable violated at 0.732 s on n2: n2 committed entry 15 in term 1 while it was durable only on two followers, and not on n2 itself; a quorum is 3 of 5
#
# From 0 faults, 13 operations, 5 nodes and 1 min 00 s of hunt-datagrams with seed 1139886718000002
# to 0 faults, 0 operations, 2 nodes and 800 ms, in 295 runs.
# No single fault, operation or node can be removed.
# This scenario fails with any seed on mutant D25, and passes on the unmodified code.
faultline: 1
name: d25-committed-is-durable-2
duration: 800ms
heal_at: 800ms
cluster:
  nodes: 2
workload:
  retry: {initial: 25ms, factor: 1, max: 25ms, jitter: 80%}
  rate: 55/s
  mix: {put: 100%, get: 0%, delete: 0%, cas: 0%}
  keys: {uniform: {count: 1}}
  start: 500ms
  only: [6]
choices:
  - {node: n1, number: 0, election_timeout: 191008082ns}
  - {node: n2, number: 0, election_timeout: 162096293ns}
  - {node: n2, number: 1, sync: 5272961ns}
expect:
  - safety
