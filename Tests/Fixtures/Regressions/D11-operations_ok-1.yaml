# D11: Granting a pre-vote counts as contact with a leader.
#
# hunt-disks failed: operations_ok violated: 214, expected at least 300
#
# From 37 faults, 3,296 operations, 5 nodes and 1 min 00 s of hunt-disks with seed 2899951579000001
# to 0 faults, 588 operations, 2 nodes and 11.3 s, in 151 runs.
# No single fault, operation or node can be removed.
# This scenario fails with any seed on mutant D11, and passes on the unmodified code.
faultline: 1
name: d11-operations-ok-1
seed: 2899951579000001
duration: 11300ms
heal_at: 0s
cluster:
  nodes: 2
workload:
  retry: {initial: 25ms, factor: 1, max: 25ms, jitter: 80%}
  rate: 55/s
  mix: {put: 100%, get: 0%, delete: 0%, cas: 0%}
  keys: {uniform: {count: 1}}
  stop: 10204453790ns
expect:
  - {measure: operations_ok.max, at_least: 300}
