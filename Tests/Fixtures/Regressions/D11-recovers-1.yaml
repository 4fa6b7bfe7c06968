# D11: Granting a pre-vote counts as contact with a leader.
#
# hunt-partial failed: recovers violated: no operation succeeded in the 7.88 s after the last heal: there is no leader; n1 is a candidate in term 237, with a log up to entry 82 of term 204: n2 would vote for it, n3 would vote for it (and 1 more)
#
# From 29 faults, 3,199 operations, 3 nodes and 1 min 00 s of hunt-partial with seed 1282371378000001
# to 1 fault, 1 operation, 2 nodes and 3.80 s, in 441 runs.
# No single fault, operation or node can be removed.
# This scenario fails with any seed on mutant D11, and passes on the unmodified code.
faultline: 1
name: d11-recovers-1
seed: 1282371378000001
duration: 3800ms
heal_at: 3800ms
cluster:
  nodes: 2
workload:
  retry: {initial: 25ms, factor: 1, max: 25ms, jitter: 80%}
  rate: 55/s
  mix: {put: 100%, get: 0%, delete: 0%, cas: 0%}
  keys: {uniform: {count: 1}}
  only: [0]
  timeout: 3s
faults:
  - {at: 1s, for: 1s, partition: {groups: [[n1], [n2]]}}
choices:
  - {operation: 0, interval: 2100ms}
expect:
  - {recovers: {within: 1500ms}}
