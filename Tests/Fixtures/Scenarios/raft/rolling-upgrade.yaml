faultline: 1
name: rolling-upgrade
description: A rolling upgrade of five servers from the older wire version under load, with a slow link, a partitioned node and a crash.
seed: 12
duration: 32s
cluster:
  nodes: 5
  program: raft-kv
  raft: {election_timeout: 150ms..300ms, heartbeat: 50ms, wire_version: 1}
  variants:
    upgraded: {raft: {wire_version: 2}}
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
  stop: 31s
faults:
  - {at: 4s, for: 14s, rolling_restart: {nodes: all, each: 500ms, between: 1500ms, variant: upgraded}}
  - {at: 7s, for: 3s, partition: {isolate: random}}
  - {at: 12s, for: 4s, link: {from: leader, to: others, latency: {constant: 30ms}}}
  - {at: 19s, for: 1s, crash: random}
  - {at: 21s, for: 4s, partition: {isolate: leader}}
expect:
  - safety
  - linearizable
  - recovers: {within: 2s}
  - {measure: availability, at_least: 90%}
