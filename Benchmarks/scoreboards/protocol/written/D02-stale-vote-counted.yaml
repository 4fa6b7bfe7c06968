faultline: 1
name: d02-stale-vote-counted
description: The vote of n2 for term 1 reaches n1 in term 2, in which the others then elect their own leader.
extends: ../raft.yaml
seed: 1
duration: 4s
faults:
  - {at: 0ms, for: 1500ms, clock: {nodes: [n2, n3], freeze: true}}
  - {when: {nodes: n1, line: candidate in term 1}, for: 20ms, partition: {from: n1, to: n3}}
  - {when: {nodes: n1, line: candidate in term 1}, for: 700ms, partition: {from: n2, to: n1}, hold: true}
  - {when: {nodes: n1, line: candidate in term 2}, for: 1800ms, partition: {from: n1, to: others}}
  - {when: {nodes: n1, line: candidate in term 2}, for: 700ms, clock: {nodes: n1, freeze: true}}
