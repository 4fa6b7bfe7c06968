faultline: 1
name: d13-commit-assigned
description: Append requests arrive twice and out of order.
extends: ../raft.yaml
seed: 1
duration: 4s
faults:
  - {at: 0ms, for: 650ms, clock: {nodes: [n2, n3], freeze: true}}
  - {at: 1s, for: 2s, link: {from: n1, to: others, duplication: 50%, reordering: 30%, reorder_delay: 50ms..200ms}}
