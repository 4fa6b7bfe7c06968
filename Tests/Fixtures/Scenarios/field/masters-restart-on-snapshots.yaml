# Reported in https://github.com/seaweedfs/seaweedfs/issues/6067
faultline: 1
name: masters-restart-on-snapshots
description: >-
  Servers take a snapshot every 50 entries and keep no trailing log. They restart one at a time, the leader last,
  and must elect a leader again.
duration: 40s
cluster:
  nodes: 3
  program: raft-kv
  raft: {heartbeat: 100ms, election_timeout: 500ms..1s, snapshots: {entries: 50, keep: 0}}
workload: {clients: 4, rate: 100/s, mix: {put: 60%, get: 40%}, start: 2s, stop: 38s}
faults:
  - {at: 20s, for: 3s, crash: followers}
  - {at: 26s, for: 2s, crash: leader}
expect:
  - safety
  - linearizable
  - recovers: {within: 3s}
