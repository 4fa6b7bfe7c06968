faultline: 1
name: d36-overlapping-changes
description: The partitioned leader removes both followers.
extends: ../raft.yaml
seed: 1
duration: 4s
faults:
  - {at: 0ms, for: 650ms, clock: {nodes: [n2, n3], freeze: true}}
  - {at: 1000ms, for: 1500ms, partition: {isolate: n1}}
  - {at: 1010ms, for: 250ms, run: {nodes: n1, command: [/scenario/bin/admin, remove, '2']}}
  - {at: 1300ms, for: 250ms, run: {nodes: n1, command: [/scenario/bin/admin, remove, '3']}}
