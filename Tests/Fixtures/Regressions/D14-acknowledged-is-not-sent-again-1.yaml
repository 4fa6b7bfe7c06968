# D14: A stale rejection moves nextIndex down to matchIndex or below.
#
# hunt-datagrams failed: acknowledged-is-not-sent-again violated at 0.594 s on n5: n5 sent n4 an AppendEntries with prevLogIndex 3, although n4 had already acknowledged entry 4
#
# From 0 faults, 4 operations, 5 nodes and 1 min 00 s of hunt-datagrams with seed 2516338434000001
# to 0 faults, 1 operation, 4 nodes and 600 ms, in 1062 runs.
# No single fault, operation or node can be removed.
# This scenario fails with any seed on mutant D14, and passes on the unmodified code.
faultline: 1
name: d14-acknowledged-is-not-sent-again-1
seed: 2
duration: 600ms
heal_at: 600ms
cluster:
  nodes: 4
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
  - {node: n1, number: 0, election_timeout: 233507078ns}
  - {node: n1, number: 1, election_timeout: 203167834ns}
  - {node: n2, number: 0, election_timeout: 186572753ns}
  - {node: n2, number: 2, election_timeout: 219534978ns}
  - {node: n3, number: 0, election_timeout: 284412850ns}
  - {node: n3, number: 1, election_timeout: 254840900ns}
  - {node: n4, number: 0, election_timeout: 184161743ns}
  - {node: n4, number: 2, election_timeout: 237351279ns}
  - {message: PreVote, from: n4, to: n3, number: 0, latency: 8220193ns}
  - {message: PreVoteReply, from: n2, to: n4, number: 0, latency: 3412529ns}
  - {message: RequestVote, from: n2, to: n1, number: 0, latency: 8866245ns}
  - {message: AppendEntries, from: n1, to: n4, number: 3, latency: 7889580ns}
  - {message: AppendEntries, from: n1, to: n3, number: 3, latency: 20434743ns}
  - {message: AppendReply, from: n3, to: n1, number: 3, latency: 12095232ns}
  - {operation: 0, interval: 20261967ns}
expect:
  - safety
