faultline: 1
name: mixed-versions
description: Two of five servers keep the older wire version, on links that drop, duplicate and delay messages. Partitions leave no single-version majority, and one server is rolled back while its peers still assume the new version.
seed: 13
duration: 32s
cluster:
  nodes: [{name: n1, raft: {wire_version: 1}}, {name: n2, raft: {wire_version: 1}}, n3, n4, n5]
  program: raft-kv
  raft: {election_timeout: 150ms..300ms, heartbeat: 50ms}
  variants:
    older: {raft: {wire_version: 1}}
network:
  transport: datagram
  latency: {uniform: [1ms, 5ms]}
  loss: 1%
  duplication: 1%
  reordering: 5%
  reorder_delay: {uniform: [5ms, 50ms]}
disks:
  sync: {lognormal: {median: 2ms, p99: 12ms}}
workload:
  clients: 4
  rate: 50/s
  mix: {put: 50%, get: 40%, delete: 5%, cas: 5%}
  keys: {uniform: {count: 64}}
  start: 1s
  stop: 31s
faults:
  - {at: 4s, for: 3s, partition: {groups: [[n1, n2, n3], [n4, n5]]}}
  - {at: 10s, for: 3s, partition: {groups: [[n1, n4, n5], [n2, n3]]}}
  - {at: 16s, reconfigure: {nodes: n5, variant: older}}
  - {at: 18s, for: 3s, partition: {isolate: leader}}
  - {at: 23s, for: 2s, partition: {groups: [[n1, n3, n5], [n2, n4]]}}
expect:
  - safety
  - linearizable
  - recovers: {within: 2s}
  - {measure: availability, at_least: 90%}
  - sometimes: [version_refused, log_truncated]
