# D15: A follower acknowledges its own last entry instead of the last one that it was sent.
#
# hunt-partial failed: acknowledged-is-not-sent-again violated at 50.301 s on n1: n1 sent n2 an AppendEntries with prevLogIndex 1736, although n2 had already acknowledged entry 1905
#
# From 28 faults, 2,823 operations, 3 nodes and 1 min 00 s of hunt-partial with seed 1371909756000085
# to 3 faults, 2 operations, 3 nodes and 3.90 s, in 2730 runs.
# No single fault, operation or node can be removed.
# This scenario fails with any seed on mutant D15, and passes on the unmodified code.
faultline: 1
name: d15-acknowledged-is-not-sent-again-1
seed: 17
duration: 3900ms
heal_at: 2255446030ns
cluster:
  nodes: 3
workload:
  retry: {initial: 25ms, factor: 1, max: 25ms, jitter: 80%}
  rate: 55/s
  mix: {put: 100%, get: 0%, delete: 0%, cas: 0%}
  keys: {uniform: {count: 1}}
  only: [0, 1]
faults:
  - {at: 1s, for: 450ms, partition: {groups: [[n3], [n1, n2]]}}
  - {at: 2100ms, for: 1500ms, partition: {from: n2, to: n1}}
  - {at: 3620ms, for: 220ms, partition: {groups: [[n2], [n1, n3]]}}
choices:
  - {node: n1, number: 0, election_timeout: 242136267ns}
  - {node: n1, number: 2, election_timeout: 263040675ns}
  - {node: n1, number: 5, election_timeout: 271957449ns}
  - {node: n1, number: 6, election_timeout: 271833484ns}
  - {node: n1, number: 7, election_timeout: 224598422ns}
  - {node: n1, number: 8, election_timeout: 173759268ns}
  - {node: n1, number: 9, election_timeout: 284691258ns}
  - {node: n1, number: 11, election_timeout: 171479183ns}
  - {node: n2, number: 0, election_timeout: 174868458ns}
  - {node: n2, number: 2, election_timeout: 152616492ns}
  - {node: n3, number: 0, election_timeout: 154478276ns}
  - {message: RequestVote, from: n3, to: n1, number: 0, latency: 674767ns}
  - {message: PreVote, from: n2, to: n1, number: 0, latency: 622094ns}
  - {message: VoteReply, from: n1, to: n2, number: 0, latency: 569153ns}
  - {operation: 0, interval: 1098875113ns}
  - {operation: 1, interval: 1166725338ns}
expect:
  - safety
