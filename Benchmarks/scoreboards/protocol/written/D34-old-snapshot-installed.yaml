faultline: 1
name: d34-old-snapshot-installed
description: A second copy of a snapshot reaches n3 after it has caught up.
extends: ../raft.yaml
seed: 10
duration: 5500ms
faults:
  - {at: 0ms, for: 650ms, clock: {nodes: [n2, n3], freeze: true}}
  - {at: 800ms, for: 2900ms, partition: {isolate: n3}}
  - {at: 3700ms, for: 400ms, link: {from: n1, to: n3, duplication: 100%, reordering: 50%, reorder_delay: 400ms..500ms}}
