faultline: 1
name: d27-failed-sync-retried
description: n2 acknowledges entries after a failed sync, loses power, and forms a quorum with n3.
extends: ../raft.yaml
seed: 5
duration: 4s
faults:
  - {at: 0ms, for: 650ms, clock: {nodes: [n2, n3], freeze: true}}
  - {at: 900ms, for: 600ms, partition: {isolate: n3}}
  - {at: 1100ms, for: 250ms, disk: {nodes: n2, failure: 30%}}
  - {at: 1400ms, for: 1400ms, partition: {isolate: n1}}
  - {at: 1400ms, for: 10ms, power: n2, keeps: nothing}
