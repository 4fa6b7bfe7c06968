faultline: 1
name: d06-stale-leader-obeyed
description: n2 votes for n3, but hears from the old leader n1 first.
extends: ../raft.yaml
seed: 1
duration: 4s
faults:
  - {at: 0ms, for: 650ms, clock: {nodes: [n2, n3], freeze: true}}
  - {at: 1000ms, for: 2000ms, partition: {groups: [[n1], [n3]]}}
  - {at: 1000ms, for: 620ms, partition: {groups: [[n1], [n2]]}}
  - {at: 1000ms, restart: n2}
  - {at: 1000ms, for: 1000ms, clock: {nodes: n2, freeze: true}}
  - {at: 1000ms, when: {nodes: n3, line: became leader}, for: 550ms, partition: {from: n3, to: n2}}
  - {at: 1800ms, for: 1200ms, partition: {isolate: n1}}
