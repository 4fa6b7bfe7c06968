faultline: 1
name: d22-answer-before-sync
description: The followers lose power during slow syncs, and elect a leader without n1.
extends: ../raft.yaml
seed: 1
duration: 4s
faults:
  - {at: 0ms, for: 650ms, clock: {nodes: [n2, n3], freeze: true}}
  - {at: 1s, for: 600ms, disk: {nodes: [n2, n3], sync: 150ms}}
  - {at: 1500ms, for: 1400ms, partition: {isolate: n1}}
  - {at: 1500ms, for: 10ms, power: [n2, n3], keeps: nothing}
