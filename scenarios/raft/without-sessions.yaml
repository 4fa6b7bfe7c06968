faultline: 1
name: without-sessions
description: Clients without sessions retry only requests that were definitely not applied. A request without a response has an unknown outcome.
seed: 9
duration: 30s
cluster:
  nodes: 3
  program: raft-kv
network:
  latency: {uniform: [1ms, 5ms]}
  # A refused connection is a definite failure; a closed connection leaves the outcome unknown.
  setup: 2ms..10ms
  setup_failure: 5%
  reconnect: {initial: 50ms, max: 1s}
workload:
  clients: 6
  rate: 60/s
  mix: {put: 40%, get: 30%, cas: 30%}
  keys: 4
  sessions: false
  timeout: 3s
  start: 1s
  stop: 28s
faults:
  - every: 1s..3s
    between: [4s, 22s]
    one_of:
      - {partition: {from: leader, to: clients}, for: 800ms}
      - {link: {from: leader, to: clients, loss: 30%}, for: 1s}
      - {crash: leader, for: 700ms}
expect:
  - safety
  - linearizable
  # Most seeds complete 1,480 of 1,620 operations. In the worst case, ten faults cause a ten-second outage.
  - {measure: operations_ok, at_least: 1200}
