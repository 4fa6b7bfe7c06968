# D23: The response to an empty AppendEntries does not wait for pending writes.
#
# hunt-partial failed: promise-before-durable violated at 0.52 s on n2: n2 acknowledged entry 2 in term 1 before both were durable: its disk held term 1 and the log up to entry 1
#
# From 0 faults, 1 operation, 3 nodes and 1 min 00 s of hunt-partial with seed 3065110937000001
# to 0 faults, 1 operation, 3 nodes and 600 ms, in 341 runs.
# No single fault, operation or node can be removed.
# This scenario fails with any seed on mutant D23, and passes on the unmodified code.
faultline: 1
name: d23-promise-before-durable-1
seed: 3065110937000001
duration: 600ms
heal_at: 600ms
cluster:
  nodes: 3
workload:
  retry: {initial: 25ms, factor: 1, max: 25ms, jitter: 80%}
  rate: 55/s
  mix: {put: 100%, get: 0%, delete: 0%, cas: 0%}
  keys: {uniform: {count: 1}}
  start: 500ms
  only: [0]
choices:
  - {node: n1, number: 0, election_timeout: 294745376ns}
  - {node: n2, number: 0, election_timeout: 299372873ns}
  - {node: n3, number: 0, election_timeout: 210917187ns}
  - {node: n1, number: 2, sync: 9907666ns}
  - {operation: 0, interval: 9856387ns}
expect:
  - safety
