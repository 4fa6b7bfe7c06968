# D40: The joint configuration is left before its entry is committed.
#
# hunt-members failed: changes-wait violated at 2.191 s on n2: n2 appended a configuration as leader of term 1 before the previous one at entry 57 was committed; its commit index was 56
#
# From 1 fault, 68 operations, 6 nodes and 1 min 00 s of hunt-members with seed 3320173444000001
# to 1 fault, 0 operations, 2 nodes and 2.10 s, in 272 runs.
# No single fault, operation or node can be removed.
# This scenario fails with any seed on mutant D40, and passes on the unmodified code.
faultline: 1
name: d40-changes-wait-1
seed: 3320173444000001
duration: 12100ms
heal_at: 2100ms
cluster:
  nodes: 2
  raft:
    snapshots: off
workload:
  rate: 50/s
  mix: {put: 100%, get: 0%, delete: 0%, cas: 0%}
  keys: {uniform: {count: 1}}
  start: 500ms
  only: [200]
faults:
  - {at: 2s, membership: {turn: n2}}
expect:
  - safety
