faultline: 1
name: glomers-3e-broadcast
description: 25 nodes broadcast messages with fewer packets.
duration: 26s
cluster:
  nodes: 25
  program: {command: [python3, node.py, broadcast, '0.5']}
workload: {type: broadcast, clients: 5, rate: 100/s, stop: 20s}
network:
  latency: 100ms
expect:
  - safety
  - eventually: {converges: state, within: 5s}
  - {measure: messages_per_operation, at_most: 20}
  - {measure: spread_time.p50, at_most: 1s}
  - {measure: spread_time.max, at_most: 2s}
