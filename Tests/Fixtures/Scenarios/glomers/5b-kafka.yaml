faultline: 1
name: glomers-5b-kafka
description: Two nodes keep logs in a linearizable store.
duration: 26s
cluster:
  nodes: 2
  program: {command: [python3, node.py, kafka]}
workload: {type: kafka, keys: 4, clients: 4, rate: 50/s, stop: 20s}
expect: [safety, eventually: {converges: state, within: 5s}]
