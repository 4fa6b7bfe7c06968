faultline: 1
name: one-minute
description: Kills, a pause, a partition, a lossy link and admin commands to the leader. The timeouts allow for a debug build on a busy machine.
duration: 60s
cluster:
  nodes: 4
  program: raft-kv
  raft: {voters: [n1, n2, n3], election_timeout: 500ms..1s, heartbeat: 150ms, snapshots: {entries: 30, keep: 5}}
workload: {clients: 3, rate: 20/s, mix: {put: 40%, get: 40%, cas: 15%, delete: 5%}, keys: 8, timeout: 3s, retry: {timeout: 700ms}, start: 3s, stop: 58s}
faults:
  - {at: 7s, membership: {add: n4}}
  - {at: 10s, transfer_leadership: follower}
  - {at: 12s, for: 9s, crash: leader}
  - {at: 24s, for: 4s, pause: leader}
  - {at: 31s, for: 4s, partition: {from: leader, to: others}}
  - {at: 38s, for: 3s, link: {from: leader, to: others, latency: 40ms, loss: 5%}}
  - {at: 42s, for: 1s, crash: clients}
  - {at: 46s, restart: all}
expect:
  - safety
  - linearizable
  - recovers: {within: 10s}
  - {measure: lost_writes, at_most: 0}
  - {measure: leader_changes, at_least: 4}
