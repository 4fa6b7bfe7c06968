faultline: 1
name: few-sessions
description: The store keeps fewer sessions than there are clients, and responses are lost. A request that may have been applied in an expired session is not retried in the next one.
seed: 3
duration: 30s
cluster:
  nodes: 3
  program: raft-kv
  raft: {sessions: 2}
network:
  latency: {uniform: [1ms, 5ms]}
  loss: 1%
workload:
  clients: 4
  rate: 100/s
  mix: {put: 40%, get: 50%, cas: 10%}
  keys: 5
  start: 1s
  stop: 29s
expect:
  - safety
  - linearizable
  - {measure: operations_ok, at_least: 2000}
