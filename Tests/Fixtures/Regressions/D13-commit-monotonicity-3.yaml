# D13: A follower adopts the commit index of every message, so a delayed message lowers it.
#
# hunt-disks failed: commit-monotonicity violated at 3.411 s on n1: n1's commit index decreased from 97 to 95 (and 1 more)
#
# From 1 fault, 146 operations, 5 nodes and 1 min 00 s of hunt-disks with seed 2803737387000002
# to 1 fault, 1 operation, 5 nodes and 3.40 s, in 1095 runs.
# No single fault, operation or node can be removed.
# This scenario fails with any seed on mutant D13, and passes on the unmodified code.
faultline: 1
name: d13-commit-monotonicity-3
seed: 20
duration: 3400ms
heal_at: 3400ms
cluster:
  nodes: 5
  raft:
    heartbeat: 70ms
workload:
  retry: {initial: 25ms, factor: 1, max: 25ms, jitter: 80%}
  clients: 5
  rate: 55/s
  mix: {put: 100%, get: 0%, delete: 0%, cas: 0%}
  keys: {uniform: {count: 1}}
  start: 500ms
  only: [0]
faults:
  - {at: 3240ms, for: 130ms, partition: {from: n1, to: [n2, n3, n5]}}
choices:
  - {node: n1, number: 0, election_timeout: 212654415ns}
  - {node: n2, number: 0, election_timeout: 213570602ns}
  - {node: n2, number: 3, election_timeout: 181797496ns}
  - {node: n3, number: 0, election_timeout: 222724520ns}
  - {node: n3, number: 3, election_timeout: 245359968ns}
  - {node: n4, number: 0, election_timeout: 268504288ns}
  - {node: n5, number: 0, election_timeout: 232822931ns}
  - {message: RequestVote, from: n2, to: n4, number: 0, latency: 83244ns}
  - {message: PreVote, from: n2, to: n4, number: 0, latency: 2104303ns}
  - {message: PreVoteReply, from: n3, to: n2, number: 0, latency: 16518481ns}
  - {message: PreVoteReply, from: n5, to: n2, number: 0, latency: 2700353ns}
  - {node: n1, number: 0, sync: 7682284ns}
  - {node: n1, number: 2, sync: 21099681ns}
  - {node: n2, number: 0, sync: 6081492ns}
  - {node: n2, number: 2, sync: 9285574ns}
  - {node: n2, number: 3, sync: 5088415ns}
  - {node: n3, number: 0, sync: 8269452ns}
  - {node: n3, number: 2, sync: 12679140ns}
  - {node: n5, number: 3, sync: 10344092ns}
  - {operation: 0, interval: 2651721703ns}
expect:
  - safety
