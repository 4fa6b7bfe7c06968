# D07: A pre-vote is granted despite recent contact with a live leader.
#
# hunt-disks failed: heard-leader-is-kept violated at 19.009 s on n5: n5 granted n1 a pre-vote for term 22, only 0 ns after it had heard from its leader; it should grant none within the minimum election timeout of 150 ms
#
# From 19 faults, 1,033 operations, 5 nodes and 1 min 00 s of hunt-disks with seed 1289056392000013
# to 1 fault, 0 operations, 2 nodes and 1.70 s, in 396 runs.
# No single fault, operation or node can be removed.
# This scenario fails with any seed on mutant D07, and passes on the unmodified code.
faultline: 1
name: d07-heard-leader-is-kept-1
seed: 3
duration: 4700ms
heal_at: 1700ms
cluster:
  nodes: 2
workload:
  retry: {initial: 25ms, factor: 1, max: 25ms, jitter: 80%}
  rate: 55/s
  mix: {put: 100%, get: 0%, delete: 0%, cas: 0%}
  keys: {uniform: {count: 1}}
  only: [200]
faults:
  - {at: 1s, for: 600ms, pause: n2}
choices:
  - {node: n1, number: 0, election_timeout: 244608670ns}
  - {node: n2, number: 0, election_timeout: 289072017ns}
expect:
  - safety
