faultline: 1
name: glomers-4-counter
description: Three nodes keep a counter in a sequentially consistent store.
duration: 26s
cluster:
  nodes: 3
  program: {command: [python3, node.py, g-counter]}
workload: {type: g-counter, clients: 3, rate: 100/s, stop: 20s}
expect: [safety, eventually: {converges: state, within: 5s}]
