faultline: 1
name: chained
description: Three servers form a chain with the leader at one end, and the two ends cannot reach each other. The cluster must have a stable leader.
duration: 18s
heal_at: 16s
cluster:
  nodes: 3
  raft: {election_timeout: 150ms..300ms, heartbeat: 50ms, pre_vote: true, check_quorum: true, replicate: false, initial_state: {leader: n1}}
network:
  latency: {uniform: [1ms, 5ms]}
faults:
  - {at: 4s, for: 12s, partition: {groups: [[n1], [n3]]}}
expect:
  - safety
  - {measure: leader_changes, at_most: 4}
