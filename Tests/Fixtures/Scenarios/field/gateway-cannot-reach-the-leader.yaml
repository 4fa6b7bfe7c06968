# Reported in https://github.com/cockroachdb/cockroach/issues/92089
faultline: 1
name: gateway-cannot-reach-the-leader
description: >-
  The only server that clients can reach cannot send to the leader, which still serves the other servers. No
  election is triggered, so clients wait until the link recovers.
duration: 60s
cluster: {nodes: [gateway, n2, n3], program: raft-kv, raft: {initial_state: {leader: n2}}}
workload: {clients: 2, rate: 20/s, mix: {put: 50%, get: 50%}, start: 2s, stop: 58s}
faults:
  - {at: 10s, for: 30s, partition: {from: gateway, to: n2}}
  - {at: 10s, for: 30s, partition: {groups: [[c1, c2], [n2, n3]]}}
expect:
  - safety
  - linearizable
  - recovers: {within: 2s}
  - {measure: leader_changes, at_most: 1}
  - {measure: unavailability, at_least: 29s}
