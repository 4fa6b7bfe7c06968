faultline: 1
name: snapshot-to-a-slow-follower
description: A server is down while the others compact the entries it lacks. It restarts, and the leader crashes while sending it a snapshot.
seed: 1
duration: 20s
cluster:
  nodes: 3
  program: raft-kv
  raft:
    snapshots: {entries: 100, keep: 20, chunk_size: 512B, in_flight: 2KiB}
network:
  latency: {uniform: [1ms, 5ms]}
disks: {sync: 1ms}
workload:
  clients: 4
  rate: 200/s
  mix: {put: 60%, get: 30%, cas: 10%}
  keys: {uniform: {count: 200}}
  start: 1s
  stop: 19s
faults:
  - {at: 2s, for: 6s, crash: n3}
  - {at: 8030ms, for: 2s, crash: leader}
  - {at: 12s, for: 3s, crash: n1}
expect:
  - safety
  - linearizable
  - recovers: {within: 2s}
  - {measure: snapshots_taken, at_least: 20}
  - {measure: snapshots_installed, at_least: 1}
  - {measure: snapshot_bytes_saved, at_least: 1000}
