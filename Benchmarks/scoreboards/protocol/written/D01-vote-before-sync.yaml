faultline: 1
name: d01-vote-before-sync
description: The voters lose power while they sync their votes for n1, and then elect another leader in the same term.
extends: ../raft.yaml
seed: 1
duration: 3s
faults:
  - {at: 0ms, for: 650ms, clock: {nodes: [n2, n3], freeze: true}}
  - {at: 0ms, for: 1s, disk: {nodes: all, sync: 40ms}}
  - {when: {nodes: n1, line: became leader}, for: 1500ms, partition: {isolate: n1}}
  - {when: {nodes: n1, line: became leader}, for: 10ms, power: [n2, n3], keeps: nothing}
