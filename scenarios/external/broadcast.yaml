faultline: 1
name: external-broadcast
description: Five JavaScript nodes broadcast messages despite a temporary partition.
duration: 30s
cluster:
  nodes: 5
  program: {command: [nodes/gossip.js]}
workload: {type: broadcast, clients: 5, rate: 10/s, stop: 20s}
faults:
  - {at: 5s, for: 10s, partition: {isolate: [n0, n1]}}
expect: [safety, eventually: {converges: state, within: 5s}]
