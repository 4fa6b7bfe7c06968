# F17: A server relies on a vote that a crash has left in only one of its two copies, so that one damaged sector can take it back.
faultline: 1
name: f17-promise-before-durable-1
description: n2 votes in many terms, and often crashes while it stores the vote. It writes both copies again before it answers a duplicate of the request.
seed: 1
duration: 32s
cluster:
  nodes: 2
  program: raft-kv
  raft: {pre_vote: false, leader_stickiness: false, heartbeat: 40ms, election_timeout: 100ms..200ms, begin: {leader: n1}}
network: {transport: datagram, latency: 1ms..40ms, duplication: 100%}
disks: {sync: 15ms}
faults:
  - {at: 0s, for: 29s, partition: {from: n2, to: n1}}
  - {every: 10ms..20ms, between: [1ms, 29s], one_of: [{crash: n2, for: 1ms}]}
expect:
  - safety
  - {measure: elections, at_least: 1}
