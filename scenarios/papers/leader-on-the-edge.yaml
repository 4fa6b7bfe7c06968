faultline: 1
name: leader-on-the-edge
description: Three of five servers are fully connected, one is down, and the leader reaches only one of the three. The cluster must make progress within 20 maximum election timeouts.
duration: 18s
heal_at: 16s
cluster:
  nodes: 5
  raft: {election_timeout: 150ms..300ms, heartbeat: 50ms, pre_vote: true, check_quorum: true, initial_state: {leader: n4}}
network:
  latency: {uniform: [1ms, 5ms]}
workload: {clients: 2, rate: 100/s, mix: {put: 100%}, timeout: 1s, start: 1s, stop: 17s}

faults:
  - {at: 3s, for: 13s, crash: n5}
  - {at: 4s, for: 12s, partition: {groups: [[n4], [n1, n3]]}}
expect:
  - safety
  - {measure: unavailability.max, at_most: 6s}
