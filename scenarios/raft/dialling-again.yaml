faultline: 1
name: dialling-again
description: The leader is partitioned for twelve seconds while the reconnect backoff grows. After the partition heals, reconnecting takes several more seconds.
seed: 5
duration: 40s
cluster:
  nodes: 3
  program: raft-kv
network:
  latency: {uniform: [1ms, 5ms]}
  setup: {lognormal: {median: 5ms, p99: 40ms}}
  setup_timeout: 500ms
  # gRPC's backoff: one second initially, multiplied by 1.6 after each attempt.
  reconnect: {initial: 1s, max: 2m}
workload:
  clients: 4
  rate: 80/s
  mix: {put: 50%, get: 50%}
  keys: 16
  start: 1s
  stop: 39s
faults:
  - {at: 6s, for: 12s, partition: {isolate: leader}}
expect:
  - safety
  - linearizable
  - recovers: {within: 2s}
  - {measure: availability, at_least: 90%}
