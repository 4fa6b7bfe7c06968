faultline: 1
name: external-store
description: Three Python nodes form a linearizable store, with all data on the first node.
duration: 20s
cluster:
  nodes: 3
  program: {command: [nodes/store.py]}
workload: {type: lin-kv, clients: 3, rate: 50/s, keys: 3}
faults:
  - {at: 5s, for: 3s, partition: {isolate: n2}}
expect: [safety, linearizable, recovers: {within: 3s}]
