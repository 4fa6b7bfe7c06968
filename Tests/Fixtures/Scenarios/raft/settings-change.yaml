faultline: 1
name: settings-change
description: An operator tries shorter election timeouts on one node, rolls them out to all, and rolls back when the cluster is unstable. Nodes with different settings vote for each other.
seed: 6
duration: 36s
cluster:
  nodes: 5
  program: raft-kv
  raft: {election_timeout: 300ms..600ms, heartbeat: 100ms}
  variants:
    eager: {raft: {election_timeout: 60ms..120ms, heartbeat: 20ms, pre_vote: false}}
    small: {raft: {batch: 1, in_flight: 4, segment: 16, check_quorum: false}}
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
  stop: 35s
faults:
  - {at: 4s, reconfigure: {nodes: follower, variant: eager}}
  - {at: 7s, reconfigure: {nodes: leader, variant: small}}
  - {at: 10s, for: 9s, rolling_restart: {nodes: all, each: 300ms, between: 700ms, variant: eager}}
  - {at: 15s, for: 3s, partition: {from: leader, to: random}}
  - {at: 20s, for: 8s, rolling_restart: {nodes: all, each: 200ms, between: 600ms, variant: base}}
expect:
  - safety
  - linearizable
  - recovers: {within: 3s}
  - {measure: availability, at_least: 70%}
