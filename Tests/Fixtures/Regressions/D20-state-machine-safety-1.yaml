# D20: A follower caps the leader's commit index at the end of its log instead of at the last matching entry.
#
# hunt-clocks failed: state-machine-safety violated at 7.883 s on n3: n3 committed its log up to entry 263, but its entry 259 differs from the one that was committed before (and 1 more)
#
# From 10 faults, 611 operations, 5 nodes and 1 min 00 s of hunt-clocks with seed 2983643394000001
# to 1 fault, 1 operation, 3 nodes and 1.30 s, in 1091 runs.
# No single fault, operation or node can be removed.
# This scenario fails with any seed on mutant D20, and passes on the unmodified code.
faultline: 1
name: d20-state-machine-safety-1
seed: 4
duration: 1400ms
heal_at: 1300ms
cluster:
  nodes: 3
workload:
  retry: {initial: 25ms, factor: 1, max: 25ms, jitter: 80%}
  rate: 90/s
  mix: {put: 100%, get: 0%, delete: 0%, cas: 0%}
  keys: {uniform: {count: 1}}
  only: [0]
faults:
  - {at: 1s, for: 200ms, partition: {groups: [[n1], [n2, n3]]}}
choices:
  - {node: n1, number: 0, election_timeout: 151420500ns}
  - {node: n2, number: 0, election_timeout: 161789855ns}
  - {node: n3, number: 2, election_timeout: 183743233ns}
  - {operation: 0, interval: 1038963505ns}
expect:
  - safety
