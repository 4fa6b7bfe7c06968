# Reported in https://github.com/hashicorp/consul/issues/22064
faultline: 1
name: writes-hang-on-a-full-disk-queue
description: >-
  The disks of a majority hang for ten seconds. Heartbeats continue and the leader does not change, but every write
  blocks. The outage must be detected even though reads succeed.
duration: 50s
cluster: {nodes: 3, program: raft-kv, raft: {check_quorum: false, heartbeat: 100ms, election_timeout: 1s..2s, initial_state: {leader: n1}}}
workload: {clients: 4, rate: 40/s, mix: {put: 50%, get: 50%}, start: 3s, stop: 48s}
faults:
  - {at: 15s, for: 10s, disk: {nodes: [n1, n2], stall: true}}
expect:
  - safety
  - linearizable
  - {measure: leader_changes, at_most: 1}
  - {measure: unavailability, of: writes, at_least: 9s}
