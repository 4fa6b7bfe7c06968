# D05: A repeated vote request is rejected even though the candidate already has this term's vote.
#
# hunt-datagrams failed: vote-is-repeated violated at 21.906 s on n4: n4 rejected the vote request of n1 in term 31, although it had already voted for n1 in that term
#
# From 23 faults, 1,157 operations, 5 nodes and 1 min 00 s of hunt-datagrams with seed 3259230132000001
# to 0 faults, 0 operations, 5 nodes and 200 ms, in 364 runs.
# No single fault, operation or node can be removed.
# This scenario fails with any seed on mutant D05, and passes on the unmodified code.
faultline: 1
name: d05-vote-is-repeated-1
seed: 6
duration: 10200ms
heal_at: 200ms
cluster:
  nodes: 5
network:
  transport: datagram
  reorder_delay: {exponential: {mean: 60ms, min: 1ms}}
workload:
  retry: {initial: 25ms, factor: 1, max: 25ms, jitter: 80%}
  rate: 55/s
  mix: {put: 100%, get: 0%, delete: 0%, cas: 0%}
  keys: {uniform: {count: 1}}
  only: [200]
choices:
  - {node: n1, number: 0, election_timeout: 238411075ns}
  - {node: n2, number: 0, election_timeout: 194458681ns}
  - {node: n3, number: 0, election_timeout: 241252174ns}
  - {node: n4, number: 0, election_timeout: 209017408ns}
  - {node: n5, number: 0, election_timeout: 244059365ns}
  - {message: RequestVote, from: n2, to: n5, number: 0, duplication: true}
expect:
  - safety
