faultline: 1
name: two-on-the-edge
description: Three of five servers, including the leader, are fully connected. The other two each reach a different one of the three. The cluster must have a stable leader.
duration: 18s
heal_at: 16s
cluster:
  nodes: 5
  raft: {election_timeout: 150ms..300ms, heartbeat: 50ms, pre_vote: true, check_quorum: false, initial_state: {leader: n1}}
network:
  latency: {uniform: [1ms, 5ms]}
workload: {clients: 2, rate: 100/s, mix: {put: 100%}, timeout: 1s, start: 1s, stop: 17s}

faults:
  - {at: 4s, for: 12s, partition: {groups: [[n1], [n4, n5]]}}
  - {at: 4s, for: 12s, partition: {groups: [[n2], [n5]]}}
  - {at: 4s, for: 12s, partition: {groups: [[n3], [n4]]}}
  - {at: 4s, for: 12s, partition: {groups: [[n4], [n5]]}}
expect:
  - safety
  - {measure: unavailability.max, at_most: 6s}
  - {measure: leader_changes, at_most: 6}
