# D10: A failed leader's ID is never cleared, so pre-votes are rejected as if the leader were alive.
#
# hunt-clocks failed: recovers violated: no operation succeeded in the 10.6 s after the last heal: there is no leader; n1 asks for pre-votes for term 2, with a log up to entry 105 of term 1: n2 rejects it as a follower of n4, n3 would vote for it, n4 rejects it because its own log ends at entry 116 of term 1, n5 rejects it as a follower of n4; n2 asks for pre-votes for term 2, with a log up to entry 105 of term 1: n1 rejects it as a follower of n4, n3 would vote for it, n4 rejects it because its own log ends at entry 116 of term 1, n5 rejects it as a follower of n4 (and 1 more)
#
# From 25 faults, 5,212 operations, 5 nodes and 1 min 00 s of hunt-clocks with seed 3057205157000001
# to 1 fault, 1 operation, 4 nodes and 4.00 s, in 614 runs.
# No single fault, operation or node can be removed.
# This scenario fails with any seed on mutant D10, and passes on the unmodified code.
faultline: 1
name: d10-recovers-1
seed: 23
duration: 4s
heal_at: 4s
cluster:
  nodes: 4
workload:
  retry: {initial: 25ms, factor: 1, max: 25ms, jitter: 80%}
  rate: 90/s
  mix: {put: 100%, get: 0%, delete: 0%, cas: 0%}
  keys: {uniform: {count: 1}}
  only: [0]
  timeout: 3s
faults:
  - {at: 1s, for: 600ms, pause: n4}
choices:
  - {node: n1, number: 0, election_timeout: 208159706ns}
  - {node: n2, number: 0, election_timeout: 210262482ns}
  - {node: n3, number: 0, election_timeout: 257798323ns}
  - {node: n4, number: 0, election_timeout: 182892559ns}
  - {operation: 0, interval: 1650ms}
expect:
  - {recovers: {within: 2s}}
