faultline: 1
name: quorum-loss
description: One of five servers reaches all the others, and all other links are down, including the leader's. The cluster must make progress within 20 maximum election timeouts.
duration: 18s
heal_at: 16s
cluster:
  nodes: 5
  raft: {election_timeout: 150ms..300ms, heartbeat: 50ms, pre_vote: true, check_quorum: true, initial_state: {leader: n3}}
network:
  latency: {uniform: [1ms, 5ms]}
workload: {clients: 2, rate: 100/s, mix: {put: 100%}, timeout: 1s, start: 1s, stop: 17s}

faults:
  - {at: 4s, for: 12s, partition: {groups: [[n2], [n3], [n4], [n5]]}}
expect:
  - safety
  - {measure: unavailability.max, at_most: 6s}
