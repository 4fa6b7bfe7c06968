faultline: 1
name: majority-minority
description: Two nodes, possibly including the leader, are partitioned from the other three for six seconds. Only the majority may make progress.
seed: 3
duration: 25s
cluster:
  nodes: 5
  program: raft-kv
  raft: {election_timeout: 150ms..300ms, heartbeat: 50ms}
network:
  latency: {normal: {mean: 3ms, deviation: 1ms, min: 1ms, max: 8ms}}
workload:
  clients: 6
  think: 20ms
  mix: {put: 60%, get: 30%, cas: 10%}
  keys: {uniform: {count: 16}}
  start: 1s
  stop: 24s
faults:
  - {at: 7s, for: 6s, partition: {isolate: minority}}
  - {at: 14s, for: 3s, partition: {isolate: leader}, hold: true}
expect:
  - safety
  - linearizable
  - recovers: {within: 2s}
  - {measure: leader_changes, at_least: 2}
  - {measure: operations_ok, at_least: 1000}
