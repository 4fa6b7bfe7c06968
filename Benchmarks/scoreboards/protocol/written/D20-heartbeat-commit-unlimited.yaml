faultline: 1
name: d20-heartbeat-commit-unlimited
description: The old leader returns with entries that were never committed, and receives a heartbeat.
extends: ../raft.yaml
seed: 1
duration: 4s
faults:
  - {at: 0ms, for: 650ms, clock: {nodes: [n2, n3], freeze: true}}
  - {at: 1000ms, for: 1200ms, partition: {isolate: n1}}
