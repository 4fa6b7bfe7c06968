faultline: 1
name: d43-learner-refuses-vote
description: The sole member n1 promotes n2 during a partition, and steps down before n2 hears of it.
extends: ../raft.yaml
seed: 1
duration: 3s
faults:
  - {at: 0ms, for: 650ms, clock: {nodes: [n2, n3], freeze: true}}
  - {at: 750ms, for: 250ms, run: {nodes: n1, command: [/scenario/bin/admin, remove, '2']}}
  - {at: 850ms, for: 250ms, run: {nodes: n1, command: [/scenario/bin/admin, remove, '3']}}
  - {at: 1100ms, for: 1400ms, partition: {isolate: n1}}
  - {at: 1150ms, for: 250ms, run: {nodes: n1, command: [/scenario/bin/admin, add, '2']}}
