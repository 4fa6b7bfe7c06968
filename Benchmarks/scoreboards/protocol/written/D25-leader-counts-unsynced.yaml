faultline: 1
name: d25-leader-counts-unsynced
description: n1 commits with n2 alone, loses power, and forms a quorum with n3.
extends: ../raft.yaml
seed: 1
duration: 4s
faults:
  - {at: 0ms, for: 650ms, clock: {nodes: [n2, n3], freeze: true}}
  - {at: 900ms, for: 600ms, partition: {isolate: n3}}
  - {at: 1350ms, for: 1500ms, partition: {isolate: n2}}
  - {at: 1350ms, for: 10ms, power: n1, keeps: nothing}
