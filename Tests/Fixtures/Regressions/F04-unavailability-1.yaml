# F04: A client follows a partitioned follower's hint to the unresponsive leader that it just abandoned, and loops between the two.
faultline: 1
name: f04-unavailability-1
description: The leader is partitioned with one follower and does not step down. A client must not loop between the two while the majority is serving.
seed: 4
duration: 15s
cluster:
  nodes: 5
  raft: {pre_vote: false, check_quorum: false}
network:
  latency: {uniform: [1ms, 5ms]}
workload:
  retry: {initial: 25ms, factor: 1, max: 25ms, jitter: 80%}
  clients: 2
  rate: 50/s
  mix: {put: 50%, get: 50%}
  start: 1s
  stop: 14s
faults:
  - {at: 4s, for: 4s, partition: {isolate: [n1, n2]}}
choices:
  - {node: n1, number: 0, election_timeout: 150ms}
  - {node: n2, number: 0, election_timeout: 300ms}
  - {node: n3, number: 0, election_timeout: 300ms}
  - {node: n4, number: 0, election_timeout: 300ms}
  - {node: n5, number: 0, election_timeout: 300ms}
expect:
  - safety
  - linearizable
  - recovers: {within: 1s}
  - {measure: unavailability.max, at_most: 2s}
