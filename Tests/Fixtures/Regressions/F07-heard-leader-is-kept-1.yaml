# F07: A server that reached a term without hearing from its candidate votes despite recent leader contact, which invalidates the leader's lease.
#
# hunt-datagrams failed: heard-leader-is-kept violated at 3.228 s on n4: n4 granted n3 a vote for term 2, only 4.39 ms after it had heard from its leader; it should grant none within the minimum election timeout of 196 ms
#
# From 1 fault, 145 operations, 5 nodes and 1 min 00 s of hunt-datagrams with seed 7
# to 1 fault, 28 operations, 3 nodes and 3.10 s, in 12091 runs.
# No single fault, operation or node can be removed.
# This scenario fails with any seed on mutant F07, and passes on the unmodified code.
faultline: 1
name: f07-heard-leader-is-kept-1
seed: 7
duration: 3100ms
heal_at: 3100ms
cluster:
  nodes: 3
  raft:
    snapshots: off
network:
  transport: datagram
  reorder_delay: {exponential: {mean: 60ms, min: 1ms}}
workload:
  retry: {initial: 25ms, factor: 1, max: 25ms, jitter: 80%}
  rate: 55/s
  mix: {put: 100%, get: 0%, delete: 0%, cas: 0%}
  keys: {uniform: {count: 1}}
  start: 500ms
  only: [0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16, 17, 18, 19, 20, 21, 22, 23, 24, 25, 26, 27]
faults:
  - {at: 2700ms, for: 200ms, partition: {from: [n1, n2], to: n3}}
choices:
  - {node: n1, number: 0, election_timeout: 296219351ns}
  - {node: n1, number: 2, election_timeout: 165175435ns}
  - {node: n2, number: 0, election_timeout: 265549331ns}
  - {node: n3, number: 0, election_timeout: 179367017ns}
  - {message: VoteReply, from: n3, to: n1, number: 0, latency: 10070573ns}
  - {message: AppendEntries, from: n3, to: n2, number: 27, latency: 34280836ns}
  - {message: AppendEntries, from: n3, to: n2, number: 51, latency: 10644555ns}
  - {message: AppendEntries, from: n3, to: n2, number: 63, latency: 34979367ns}
  - {message: AppendEntries, from: n3, to: n2, number: 75, latency: 33733693ns}
  - {message: AppendEntries, from: n3, to: n2, number: 84, latency: 77398074ns}
  - {message: RequestVote, from: n1, to: n2, number: 0, latency: 17787094ns}
  - {message: AppendEntries, from: n1, to: n2, number: 0, latency: 3102550ns}
  - {operation: 0, interval: 872756282ns}
  - {operation: 1, interval: 43616791ns}
  - {operation: 2, interval: 75468364ns}
  - {operation: 3, interval: 23765669ns}
  - {operation: 4, interval: 3430766ns}
  - {operation: 5, interval: 33116266ns}
  - {operation: 6, interval: 766244789ns}
  - {operation: 7, interval: 591472ns}
  - {operation: 8, interval: 6851303ns}
  - {operation: 9, interval: 56555327ns}
  - {operation: 10, interval: 4393475ns}
  - {operation: 11, interval: 33865319ns}
  - {operation: 12, interval: 4362189ns}
  - {operation: 13, interval: 13816700ns}
  - {operation: 14, interval: 2418599ns}
  - {operation: 15, interval: 15660908ns}
  - {operation: 16, interval: 11132422ns}
  - {operation: 17, interval: 17425127ns}
  - {operation: 18, interval: 5977954ns}
  - {operation: 19, interval: 12899775ns}
  - {operation: 20, interval: 20116045ns}
  - {operation: 21, interval: 55890086ns}
  - {operation: 22, interval: 10876563ns}
  - {operation: 23, interval: 904299ns}
  - {operation: 24, interval: 7300416ns}
  - {operation: 25, interval: 46823830ns}
  - {operation: 26, interval: 159916374ns}
expect:
  - safety
