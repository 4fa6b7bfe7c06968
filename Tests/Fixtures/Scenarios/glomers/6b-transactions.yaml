faultline: 1
name: glomers-6b-transactions
description: Two nodes run totally available read-uncommitted transactions despite partitions.
duration: 26s
cluster:
  nodes: 2
  program: {command: [python3, node.py, txn]}
workload: {type: txn-rw-register, clients: 4, rate: 200/s, stop: 20s}
faults:
  - {every: 6s, between: [2s, 15s], one_of: [{partition: halves, for: 3s}]}
expect: [safety, read_uncommitted, {measure: availability, at_least: 100%}]
