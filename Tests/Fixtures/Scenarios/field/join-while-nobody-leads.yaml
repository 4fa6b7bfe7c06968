# Reported in https://github.com/rabbitmq/rabbitmq-server/issues/6505
faultline: 1
name: join-while-nobody-leads
description: >-
  The leader is removed while one of the other two servers is down, so no leader can be elected. A request to add it
  back is retried every five seconds, and succeeds once there is a leader.
duration: 60s
cluster: {nodes: [r1, r2, r3], program: raft-kv, raft: {initial_state: {leader: r2}}}
workload: {clients: 2, rate: 20/s, mix: {put: 50%, get: 50%}, start: 2s, stop: 58s}
faults:
  - {at: 5s, for: 25s, crash: r3}
  - {at: 10s, membership: {remove: r2}}
  - {every: 5s, between: [15s, 45s], one_of: [{membership: {add: r2}}]}
expect:
  - safety
  - linearizable
  - recovers: {within: 2s}
  - {measure: membership_changes, at_least: 2}
  - {measure: membership_changes_open, at_most: 0}
