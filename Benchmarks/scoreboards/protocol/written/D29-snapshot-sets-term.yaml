faultline: 1
name: d29-snapshot-sets-term
description: n3 receives a snapshot from term 1 in term 2.
extends: ../raft.yaml
seed: 1
duration: 6s
faults:
  - {at: 0ms, for: 650ms, clock: {nodes: [n2, n3], freeze: true}}
  - {at: 800ms, for: 3900ms, partition: {isolate: n3}}
  - {at: 3700ms, restart: n1}
