faultline: 1
name: steady-state
description: Five nodes serve four clients with no faults and a stable leader.
duration: 20s
cluster:
  nodes: 5
  program: raft-kv
  raft: {election_timeout: 150ms..300ms, heartbeat: 50ms}
network:
  latency: {lognormal: {median: 1ms, p99: 6ms}}
workload:
  clients: 4
  rate: 100/s
  mix: {put: 40%, get: 45%, delete: 5%, cas: 10%}
  keys: {zipf: {count: 64, exponent: 0.99}}
  start: 2s
  stop: 19s
expect:
  - safety
  - linearizable
  - {measure: availability, at_least: 99%}
  - {measure: leader_changes, at_most: 6}
  - {measure: client_latency.p99, at_most: 100ms}
