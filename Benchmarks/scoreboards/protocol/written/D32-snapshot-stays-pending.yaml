faultline: 1
name: d32-snapshot-stays-pending
description: The snapshot for n3 is lost.
extends: ../raft.yaml
seed: 1
duration: 5s
faults:
  - {at: 0ms, for: 650ms, clock: {nodes: [n2, n3], freeze: true}}
  - {at: 800ms, for: 2900ms, partition: {isolate: n3}}
  - {when: {nodes: n1, function: send_snapshot}, for: 50ms, partition: {from: n1, to: n3}}
