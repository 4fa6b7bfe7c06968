faultline: 1
name: glomers-1-echo
description: One node echoes client requests.
duration: 26s
cluster:
  nodes: 1
  program: {command: [python3, node.py, echo]}
workload: {type: echo, clients: 1, rate: 5/s, stop: 20s}
expect: [safety]
