# D10: A failed leader's ID is never cleared, so pre-votes are rejected as if the leader were alive.
#
# hunt-partial failed: recovers violated: no operation succeeded in the 9.77 s after the last heal: there is no leader; n1 asks for pre-votes for term 3, with a log up to entry 239 of term 2: n2 rejects it as a follower of n3, n3 rejects it because its own log ends at entry 240 of term 2; n2 asks for pre-votes for term 3, with a log up to entry 239 of term 2: n1 rejects it as a follower of n3, n3 rejects it because its own log ends at entry 240 of term 2 (and 1 more)
#
# From 6 faults, 3,161 operations, 3 nodes and 1 min 00 s of hunt-partial with seed 3772142585000002
# to 1 fault, 2 operations, 2 nodes and 2.70 s, in 1043 runs.
# No single fault, operation or node can be removed.
# This scenario fails with any seed on mutant D10, and passes on the unmodified code.
faultline: 1
name: d10-recovers-2
seed: 7
duration: 2700ms
heal_at: 2700ms
cluster:
  nodes: 2
workload:
  retry: {initial: 25ms, factor: 1, max: 25ms, jitter: 80%}
  rate: 55/s
  mix: {put: 100%, get: 0%, delete: 0%, cas: 0%}
  keys: {uniform: {count: 1}}
  only: [0, 1]
faults:
  - {at: 1s, for: 150ms, pause: n2}
choices:
  - {node: n1, number: 0, election_timeout: 296219351ns}
  - {node: n2, number: 0, election_timeout: 265549331ns}
  - {operation: 0, interval: 1015607106ns}
  - {operation: 1, interval: 788657140ns}
expect:
  - {recovers: {within: 1500ms}}
