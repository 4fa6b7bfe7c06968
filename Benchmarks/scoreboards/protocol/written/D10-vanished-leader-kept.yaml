faultline: 1
name: d10-vanished-leader-kept
description: The leader steps down with the longest log, and the followers still remember it.
extends: ../raft.yaml
seed: 1
duration: 3s
faults:
  - {at: 0ms, for: 650ms, clock: {nodes: [n2, n3], freeze: true}}
  - {at: 1000ms, for: 1300ms, partition: {isolate: n1}}
