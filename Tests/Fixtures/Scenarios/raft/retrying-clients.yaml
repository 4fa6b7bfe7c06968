faultline: 1
name: retrying-clients
description: Responses are lost and clients retry. No request is applied twice.
seed: 17
duration: 30s
cluster:
  nodes: 3
  program: raft-kv
network:
  latency: {uniform: [1ms, 5ms]}
workload:
  clients: 6
  rate: 60/s
  mix: {put: 30%, get: 30%, cas: 40%}
  keys: 4
  timeout: 3s
  start: 1s
  stop: 25s
faults:
  - every: 1s..3s
    between: [4s, 20s]
    one_of:
      - {partition: {from: leader, to: clients}, for: 800ms}
      - {link: {from: leader, to: clients, loss: 30%}, for: 1s}
expect:
  - safety
  - linearizable
  - monotonic_writes
  - {measure: availability, at_least: 95%}
