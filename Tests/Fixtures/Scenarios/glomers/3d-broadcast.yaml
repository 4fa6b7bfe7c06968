faultline: 1
name: glomers-3d-broadcast
description: 25 nodes broadcast messages with low latency.
duration: 26s
cluster:
  nodes: 25
  program: {command: [python3, node.py, broadcast, '0.1']}
workload: {type: broadcast, clients: 5, rate: 100/s, stop: 20s}
network:
  latency: 100ms
expect:
  - safety
  - eventually: {converges: state, within: 5s}
  - {measure: messages_per_operation, at_most: 30}
  - {measure: spread_time.p50, at_most: 400ms}
  - {measure: spread_time.max, at_most: 600ms}
