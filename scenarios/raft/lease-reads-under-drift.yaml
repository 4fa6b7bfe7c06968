faultline: 1
name: lease-reads-under-drift
description: Clocks drift by up to 2 %, and leaders serve reads from leases that allow for this drift.
seed: 31
duration: 30s
cluster:
  nodes: 5
  program: raft-kv
  raft: {heartbeat: 120ms, clock_error: 2%}
network:
  latency: {uniform: [1ms, 5ms]}
clocks:
  drift: 2%
  hosts:
    - {nodes: n1, slow: 2%}
    - {nodes: n2, fast: 2%}
workload:
  clients: 4
  rate: 200/s
  mix: {put: 40%, get: 60%}
  keys: {uniform: {count: 8}}
  start: 1s
  stop: 28s
  reads: {lease: 100%}
faults:
  - every: 1s..2s
    between: [3s, 22s]
    one_of:
      - {partition: {from: leader, to: followers}, for: 1s}
      - {partition: {isolate: leader}, for: 1s}
      - {pause: leader, for: 500ms}
expect:
  - safety
  - linearizable
  - recovers: {within: 2s}
  - {measure: availability, at_least: 80%}
