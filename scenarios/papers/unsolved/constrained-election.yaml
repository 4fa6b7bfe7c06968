faultline: 1
name: constrained-election
description: Like quorum-loss, but the leader is fully isolated, and the server that reaches all others has a stale log. No up-to-date server reaches a majority.
expected_verdict: {violation: unavailability}
duration: 18s
heal_at: 16s
cluster:
  nodes: 5
  raft: {election_timeout: 150ms..300ms, heartbeat: 50ms, pre_vote: true, check_quorum: true, initial_state: {leader: n3}}
network:
  latency: {uniform: [1ms, 5ms]}
workload: {clients: 2, rate: 100/s, mix: {put: 100%}, timeout: 1s, start: 1s, stop: 17s}

faults:
  # The server that will reach all others misses the entries committed during this fault.
  - {at: 3s, for: 1s, crash: n1}
  - {at: 3900ms, for: 12100ms, partition: {isolate: n3}}
  - {at: 3900ms, for: 12100ms, partition: {groups: [[n2], [n4], [n5]]}}
expect:
  - safety
  - {measure: unavailability.max, at_most: 6s}
