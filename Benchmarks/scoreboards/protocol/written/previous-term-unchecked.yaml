faultline: 1
name: previous-term-unchecked
description: n1 returns with entries that were never committed, after two elections.
extends: ../raft.yaml
seed: 1
duration: 4s
faults:
  - {at: 0ms, for: 650ms, clock: {nodes: [n2, n3], freeze: true}}
  - {at: 1100ms, for: 1600ms, partition: {isolate: n1}}
  - {at: 1850ms, restart: [n2, n3]}
