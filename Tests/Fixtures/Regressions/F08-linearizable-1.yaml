# F08: An operation that may have been applied in an expired session is retried in a new session, and is applied twice.
#
# Handwritten. With fewer sessions than clients and lost responses, any seed triggers the bug within seconds.
faultline: 1
name: f08-linearizable-1
seed: 3
duration: 30s
cluster:
  nodes: 3
  raft: {sessions: 1}
network:
  latency: {uniform: [1ms, 5ms]}
  loss: 3%
workload:
  retry: {initial: 25ms, factor: 1, max: 25ms, jitter: 80%}
  clients: 4
  rate: 100/s
  mix: {put: 40%, get: 50%, cas: 10%}
  keys: 2
expect:
  - safety
  - linearizable
