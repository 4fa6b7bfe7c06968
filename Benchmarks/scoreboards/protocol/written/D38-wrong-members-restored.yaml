faultline: 1
name: d38-wrong-members-restored
description: The snapshot of n1 lists only n1. After two additions, a removal is truncated from its log.
extends: ../raft.yaml
seed: 1
duration: 7500ms
faults:
  - {at: 0ms, for: 650ms, clock: {nodes: [n2, n3], freeze: true}}
  - {at: 750ms, for: 250ms, run: {nodes: n1, command: [/scenario/bin/admin, remove, '2']}}
  - {at: 850ms, for: 250ms, run: {nodes: n1, command: [/scenario/bin/admin, remove, '3']}}
  - {at: 3400ms, for: 250ms, run: {nodes: n1, command: [/scenario/bin/admin, add, '2']}}
  - {at: 3500ms, for: 250ms, run: {nodes: n1, command: [/scenario/bin/admin, add, '3']}}
  - {at: 3700ms, for: 800ms, partition: {isolate: n1}}
  - {at: 3710ms, for: 250ms, run: {nodes: n1, command: [/scenario/bin/admin, remove, '3']}}
  - {at: 4400ms, when: {nodes: n1, function: truncate_after}, for: 1500ms, partition: {isolate: n1}}
