# D22: A follower acknowledges entries before they are durable.
#
# hunt-partial failed: promise-before-durable violated at 0.163 s on n3: n3 acknowledged entry 1 in term 1 before both were durable: its disk held term 0 and the log up to entry 0
#
# From 0 faults, 0 operations, 3 nodes and 1 min 00 s of hunt-partial with seed 1180393074000001
# to 0 faults, 0 operations, 2 nodes and 200 ms, in 193 runs.
# No single fault, operation or node can be removed.
# This scenario fails with any seed on mutant D22, and passes on the unmodified code.
faultline: 1
name: d22-promise-before-durable-1
seed: 1180393074000001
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
  - {node: n1, number: 0, election_timeout: 177972893ns}
  - {node: n2, number: 0, election_timeout: 150963218ns}
expect:
  - safety
