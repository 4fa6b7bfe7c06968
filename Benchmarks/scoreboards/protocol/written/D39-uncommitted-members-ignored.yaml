faultline: 1
name: d39-uncommitted-members-ignored
description: The snapshot of n1 lists only n1. After two additions it restarts, is elected, and is partitioned.
extends: ../raft.yaml
seed: 1
duration: 7s
faults:
  - {at: 0ms, for: 650ms, clock: {nodes: [n2, n3], freeze: true}}
  - {at: 750ms, for: 250ms, run: {nodes: n1, command: [/scenario/bin/admin, remove, '2']}}
  - {at: 850ms, for: 250ms, run: {nodes: n1, command: [/scenario/bin/admin, remove, '3']}}
  - {at: 3400ms, for: 250ms, run: {nodes: n1, command: [/scenario/bin/admin, add, '2']}}
  - {at: 3500ms, for: 250ms, run: {nodes: n1, command: [/scenario/bin/admin, add, '3']}}
  - {at: 3700ms, restart: all}
  - {at: 3700ms, for: 650ms, clock: {nodes: [n2, n3], freeze: true}}
  - {at: 3700ms, when: {nodes: n1, line: became leader}, for: 1500ms, partition: {isolate: n1}}
