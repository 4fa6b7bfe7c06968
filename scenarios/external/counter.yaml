faultline: 1
name: external-counter
description: Three Python nodes implement a counter. No acknowledged update may be lost when one of them loses power.
duration: 30s
cluster:
  nodes: 3
  program: {command: [nodes/counter.py]}
workload: {type: g-counter, clients: 3, rate: 10/s, stop: 20s}
faults:
  - {at: 10s, for: 2s, power: n1}
expect: [safety, eventually: {converges: state, within: 5s}]
