faultline: 1
name: rolling-restart
description: A rolling restart of all nodes that waits for each to come up, then a second one of the followers with clock skew and a slow link.
seed: 8
duration: 30s
cluster:
  nodes: 5
  program: raft-kv
  raft: {election_timeout: 150ms..300ms, heartbeat: 50ms}
network:
  latency: {uniform: [1ms, 5ms]}
disks:
  sync: {lognormal: {median: 2ms, p99: 12ms}}
workload:
  clients: 4
  rate: 100/s
  mix: {put: 50%, get: 40%, delete: 5%, cas: 5%}
  keys: {uniform: {count: 64}}
  start: 1s
  stop: 29s
faults:
  - {at: 3s, for: 12s, rolling_restart: {nodes: all, each: 500ms, between: 1s}}
  - {at: 16s, for: 8s, rolling_restart: {nodes: followers, each: 200ms, between: 600ms}}
  - {at: 16s, for: 6s, link: {from: leader, to: random, latency: {constant: 60ms}}}
expect:
  - safety
  - linearizable
  - recovers: {within: 2s}
  - {measure: availability, at_least: 85%}
  - {measure: leader_changes, at_most: 10}
