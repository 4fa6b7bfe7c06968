faultline: 1
name: failing-disk
description: One sync in 500 fails and terminates its server, while messages are serialized over low-bandwidth links.
seed: 17
duration: 30s
cluster:
  nodes: 3
  program: raft-kv
  raft: {election_timeout: 150ms..300ms, heartbeat: 50ms, batch: 16}
  restart_after: 500ms
network:
  latency: {uniform: [1ms, 3ms]}
  bandwidth: 1MB/s
  queue: 64kB
  codec: wire
disks:
  write: {constant: 20us}
  sync: {uniform: [500us, 2ms]}
  failure: 0.2%
workload:
  clients: 3
  rate: 60/s
  mix: {put: 60%, get: 40%}
  keys: {uniform: {count: 32}}
  value_size: 200B
  start: 1s
  stop: 29s
faults:
  - {at: 10s, for: 4s, link: {from: leader, to: others, bandwidth: 20kB/s}}
expect:
  - safety
  - linearizable
  - recovers: {within: 3s}
  - {measure: availability, at_least: 80%}
