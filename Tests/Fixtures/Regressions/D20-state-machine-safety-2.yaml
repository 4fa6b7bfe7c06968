# D20: A follower caps the leader's commit index at the end of its log instead of at the last matching entry.
#
# hunt-datagrams failed: state-machine-safety violated at 10.148 s on n1: n1 committed its log up to entry 464, but its entry 448 differs from the one that was committed before (and 1 more)
#
# From 10 faults, 558 operations, 5 nodes and 1 min 00 s of hunt-datagrams with seed 47744395000002
# to 2 faults, 1 operation, 5 nodes and 1.60 s, in 1941 runs.
# No single fault, operation or node can be removed.
# This scenario fails with any seed on mutant D20, and passes on the unmodified code.
faultline: 1
name: d20-state-machine-safety-2
seed: 25
duration: 1600ms
heal_at: 1600ms
cluster:
  nodes: 5
  raft:
    election_timeout: 170931780ns..464107941ns
    heartbeat: 51468714ns
    pre_vote: false
network:
  transport: datagram
  reorder_delay: {exponential: {mean: 60ms, min: 1ms}}
workload:
  retry: {initial: 25ms, factor: 1, max: 25ms, jitter: 80%}
  clients: 5
  rate: 55/s
  mix: {put: 100%, get: 0%, delete: 0%, cas: 0%}
  keys: {uniform: {count: 1}}
  only: [0]
faults:
  - {at: 1s, for: 150ms, partition: {from: n1, to: [n2, n3, n4]}}
  - {at: 1100ms, for: 400ms, partition: {from: n2, to: n1}}
choices:
  - {node: n1, number: 0, election_timeout: 201985788ns}
  - {node: n2, number: 0, election_timeout: 363561885ns}
  - {node: n2, number: 2, election_timeout: 319631453ns}
  - {node: n3, number: 0, election_timeout: 407662600ns}
  - {node: n3, number: 2, election_timeout: 424398954ns}
  - {node: n4, number: 0, election_timeout: 229835067ns}
  - {node: n4, number: 2, election_timeout: 329323350ns}
  - {node: n5, number: 0, election_timeout: 341816032ns}
  - {message: OpenSession, from: c4, to: n4, number: 0, loss: true}
  - {operation: 0, client: 3}
  - {operation: 0, interval: 825541730ns}
expect:
  - safety
