faultline: 1
name: overload
description: Clients send more requests than the leader may queue. Excess requests are rejected, and queues stay bounded.
seed: 16
duration: 8s
cluster:
  nodes: 3
  program: raft-kv
  raft: {queue: 64, in_flight: 32, batch: 16}
network:
  latency: {constant: 5ms}
disks:
  sync: {constant: 20ms}
workload:
  clients: 8
  think: 1ms
  in_flight: 32
  mix: {put: 80%, get: 20%}
  keys: 256
  start: 1s
  stop: 6s
expect:
  - safety
  - linearizable
  - {measure: operations_failed, at_least: 100}
  - {measure: operations_ok, at_least: 10000}
