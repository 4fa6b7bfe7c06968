# D23: The response to an empty AppendEntries does not wait for pending writes.
#
# hunt-datagrams failed: promise-before-durable violated at 0.765 s on n3: n3 acknowledged entry 16 in term 1 before both were durable: its disk held term 1 and the log up to entry 15
#
# From 0 faults, 17 operations, 5 nodes and 1 min 00 s of hunt-datagrams with seed 2931325490000002
# to 0 faults, 1 operation, 5 nodes and 800 ms, in 630 runs.
# No single fault, operation or node can be removed.
# This scenario fails with any seed on mutant D23, and passes on the unmodified code.
faultline: 1
name: d23-promise-before-durable-3
seed: 2
duration: 800ms
heal_at: 800ms
cluster:
  nodes: 5
  raft:
    election_timeout: 166528650ns..432234218ns
    heartbeat: 73212982ns
    pre_vote: false
network:
  transport: datagram
  reorder_delay: {exponential: {mean: 60ms, min: 1ms}}
workload:
  retry: {initial: 25ms, factor: 1, max: 25ms, jitter: 80%}
  rate: 55/s
  mix: {put: 100%, get: 0%, delete: 0%, cas: 0%}
  keys: {uniform: {count: 1}}
  start: 500ms
  only: [0]
choices:
  - {node: n1, number: 0, election_timeout: 314450620ns}
  - {node: n2, number: 0, election_timeout: 231312545ns}
  - {node: n3, number: 0, election_timeout: 404623601ns}
  - {node: n4, number: 0, election_timeout: 227041753ns}
  - {node: n5, number: 0, election_timeout: 276839450ns}
  - {message: AppendEntries, from: n4, to: n1, number: 7, latency: 3170290ns}
  - {message: AppendEntries, from: n4, to: n1, number: 8, latency: 16729853ns}
  - {message: AppendEntries, from: n4, to: n1, number: 9, latency: 111648ns}
  - {message: RequestVote, from: n4, to: n2, number: 0, latency: 2038701ns}
  - {message: AppendEntries, from: n4, to: n3, number: 7, latency: 2973317ns}
  - {message: RequestVote, from: n4, to: n5, number: 0, latency: 6310252ns}
  - {message: AppendEntries, from: n4, to: n5, number: 7, latency: 2155583ns}
  - {message: VoteReply, from: n2, to: n4, number: 0, latency: 3246351ns}
  - {message: VoteReply, from: n3, to: n4, number: 0, latency: 8354014ns}
  - {operation: 0, interval: 220526604ns}
expect:
  - safety
