faultline: 1
name: glomers-3c-broadcast
description: Five nodes broadcast messages despite partitions.
duration: 26s
cluster:
  nodes: 5
  program: {command: [python3, node.py, broadcast]}
workload: {type: broadcast, clients: 5, rate: 10/s, stop: 20s}
faults:
  - {every: 6s, between: [2s, 15s], one_of: [{partition: halves, for: 3s}]}
expect: [safety, eventually: {converges: state, within: 5s}]
