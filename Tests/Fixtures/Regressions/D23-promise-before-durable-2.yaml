# D23: The response to an empty AppendEntries does not wait for pending writes.
#
# hunt-clocks failed: promise-before-durable violated at 0.544 s on n3: n3 acknowledged entry 2 in term 1 before both were durable: its disk held term 1 and the log up to entry 1
#
# From 0 faults, 3 operations, 5 nodes and 1 min 00 s of hunt-clocks with seed 3887661285000001
# to 0 faults, 1 operation, 3 nodes and 600 ms, in 534 runs.
# No single fault, operation or node can be removed.
# This scenario fails with any seed on mutant D23, and passes on the unmodified code.
faultline: 1
name: d23-promise-before-durable-2
seed: 8
duration: 600ms
heal_at: 600ms
cluster:
  nodes: 3
  raft:
    heartbeat: 110ms
    clock_error: 30%
workload:
  retry: {initial: 25ms, factor: 1, max: 25ms, jitter: 80%}
  rate: 90/s
  mix: {put: 100%, get: 0%, delete: 0%, cas: 0%}
  keys: {uniform: {count: 1}}
  start: 500ms
  only: [0]
choices:
  - {node: n1, number: 0, election_timeout: 286179395ns}
  - {node: n2, number: 0, election_timeout: 176081850ns}
  - {node: n3, number: 0, election_timeout: 253878057ns}
  - {message: PreVoteReply, from: n1, to: n2, number: 0, latency: 503755ns}
  - {message: OpenSession, from: c1, to: n1, number: 0, latency: 2785207ns}
  - {message: OpenSession, from: c1, to: n2, number: 0, latency: 1832595ns}
  - {operation: 0, interval: 5450059ns}
expect:
  - safety
