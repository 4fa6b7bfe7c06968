faultline: 1
name: everything-restarts
description: All nodes crash simultaneously during writes, twice. No acknowledged write is lost.
seed: 5
duration: 20s
cluster:
  nodes: 3
  program: raft-kv
  raft: {election_timeout: 150ms..300ms, heartbeat: 50ms}
network:
  latency: {uniform: [1ms, 3ms]}
disks:
  sync: {lognormal: {median: 2ms, p99: 12ms}}
workload:
  clients: 4
  rate: 300/s
  mix: {put: 70%, get: 20%, delete: 10%}
  keys: {uniform: {count: 50}}
  start: 1s
  stop: 19s
faults:
  - {at: 5s, for: 1s, crash: all}
  - {at: 10s, for: 500ms, crash: all}
expect:
  - safety
  - linearizable
  - recovers: {within: 3s}
  - {measure: leader_changes, at_least: 3}
  - {measure: availability, at_least: 90%}
