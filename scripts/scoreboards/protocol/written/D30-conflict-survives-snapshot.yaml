faultline: 1
name: d30-conflict-survives-snapshot
description: n1 appends entry 20 alone, and then receives a snapshot that ends with another entry 20.
extends: ../raft.yaml
seed: 2
duration: 5500ms
faults:
  - {at: 0ms, for: 650ms, clock: {nodes: [n2, n3], freeze: true}}
  - {when: {nodes: n1, line: '"commit": 19,'}, for: 1200ms, partition: {isolate: n1}}
