# D06: A server that advanced its term for an election still accepts entries from the previous term's leader.
#
# hunt-disks failed: state-machine-safety violated at 42.058 s on n1: n1 truncated its log to 1710 entries, although it had committed 1717 (and 1 more)
#
# From 43 faults, 2,269 operations, 5 nodes and 1 min 00 s of hunt-disks with seed 3042596970000015
# to 2 faults, 3 operations, 3 nodes and 1.70 s, in 1131 runs.
# No single fault, operation or node can be removed.
# This scenario fails with any seed on mutant D06, and passes on the unmodified code.
faultline: 1
name: d06-state-machine-safety-1
seed: 8
duration: 1700ms
heal_at: 1700ms
cluster:
  nodes: 3
workload:
  retry: {initial: 25ms, factor: 1, max: 25ms, jitter: 80%}
  rate: 55/s
  mix: {put: 100%, get: 0%, delete: 0%, cas: 0%}
  keys: {uniform: {count: 1}}
  only: [0, 1, 2]
faults:
  - {at: 1s, for: 600ms, pause: n2}
  - {at: 1320ms, for: 280ms, partition: {groups: [[n3], [n1, n2]]}}
choices:
  - {node: n1, number: 0, election_timeout: 286179395ns}
  - {node: n2, number: 0, election_timeout: 176081850ns}
  - {node: n3, number: 0, election_timeout: 253878057ns}
  - {node: n3, number: 2, election_timeout: 207139446ns}
  - {operation: 0, interval: 979782970ns}
  - {operation: 1, interval: 17836580ns}
  - {operation: 2, interval: 3787056ns}
expect:
  - safety
