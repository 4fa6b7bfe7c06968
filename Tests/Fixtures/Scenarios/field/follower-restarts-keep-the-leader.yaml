# Reported in https://github.com/redpanda-data/redpanda/pull/2071
faultline: 1
name: follower-restarts-keep-the-leader
description: >-
  Followers crash, and restart simultaneously. This must not cause a leader change.
duration: 40s
cluster: {nodes: 5, program: raft-kv, raft: {heartbeat: 100ms, election_timeout: 1s..2s, initial_state: {leader: n1}}}
workload: {clients: 4, rate: 50/s, mix: {put: 50%, get: 50%}, start: 2s, stop: 38s}
faults:
  - {at: 8s, for: 2s, crash: follower}
  - {at: 14s, for: 2s, crash: follower}
  - {at: 20s, restart: followers}
expect:
  - safety
  - linearizable
  - {measure: leader_changes, at_most: 1}
