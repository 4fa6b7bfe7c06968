# Reported in https://venishjoe.net/posts/simulating-asymmetric-network-partitions-raft-prevote
faultline: 1
name: vlan-hides-two-of-three
description: >-
  Two of three servers cannot reach each other, but both reach the third. With pre-vote, the leader is stable and
  clients are unaffected.
duration: 60s
cluster: {nodes: 3, program: raft-kv, raft: {heartbeat: 100ms, election_timeout: 1s..2s, initial_state: {leader: n1}}}
workload: {clients: 4, rate: 40/s, mix: {put: 50%, get: 50%}, start: 3s, stop: 58s}
faults:
  - {at: 10s, for: 30s, partition: {groups: [[n1], [n3]]}}
expect:
  - safety
  - linearizable
  - {measure: leader_changes, at_most: 1}
  - {measure: unavailability, at_most: 1s}
