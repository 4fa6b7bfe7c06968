faultline: 1
name: external-counter
description: Three nodes in Python count, and must not lose what they have acknowledged when one of them loses power.
duration: 30s
cluster:
  nodes: 3
  program: {command: [nodes/counter.py]}
workload: {type: g-counter, clients: 3, rate: 10/s, stop: 20s}
faults:
  - {at: 10s, for: 2s, power: n1}
expect: [safety, converges: {within: 5s}]
