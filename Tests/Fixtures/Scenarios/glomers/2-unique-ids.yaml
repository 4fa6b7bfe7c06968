faultline: 1
name: glomers-2-unique-ids
description: Three nodes generate unique IDs without coordination.
duration: 26s
cluster:
  nodes: 3
  program: {command: [python3, node.py, unique-ids]}
workload: {type: unique-ids, clients: 3, rate: 1000/s, stop: 20s}
expect: [safety, {measure: availability, at_least: 100%}]
