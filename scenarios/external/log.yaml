faultline: 1
name: external-log
description: Two Python nodes serve logs that they store in the `lin-kv` service.
duration: 20s
cluster:
  nodes: 2
  program: {command: [nodes/log.py]}
workload: {type: kafka, clients: 2, rate: 20/s, keys: 2, stop: 15s}
expect: [safety, eventually: {converges: state, within: 2s}]
