faultline: 1
name: d16-rollback-to-commit
description: n2 meets a conflict after a restart, drops entries that only it and n1 have, and then votes for n3.
extends: ../raft.yaml
seed: 3
duration: 7s
faults:
  - {at: 0ms, for: 650ms, clock: {nodes: [n2, n3], freeze: true}}
  - {at: 800ms, for: 700ms, partition: {isolate: n3}}
  - {at: 1500ms, for: 700ms, partition: {isolate: n1}}
  - {at: 1500ms, restart: n3}
  - {at: 1500ms, for: 2000ms, clock: {nodes: n3, freeze: true}}
  - {at: 1500ms, when: {nodes: n2, line: became leader}, for: 1000ms, partition: {from: n2, to: n3}}
  - {at: 2200ms, restart: [n1, n2]}
  - {at: 2200ms, for: 1300ms, clock: {nodes: n2, freeze: true}}
  - {at: 2200ms, when: {nodes: n1, line: became leader}, for: 2000ms, partition: {from: n1, to: n3}}
  - {at: 2200ms, when: {nodes: n2, function: truncate_after}, for: 2500ms, partition: {isolate: n1}}
