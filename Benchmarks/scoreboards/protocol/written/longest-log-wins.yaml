faultline: 1
name: longest-log-wins
description: n1 returns with a long log from term 1 after n2 has committed an entry in term 2.
extends: ../raft.yaml
seed: 1
duration: 5s
faults:
  - {at: 0ms, for: 650ms, clock: {nodes: [n2, n3], freeze: true}}
  - {at: 1000ms, for: 700ms, partition: {isolate: n1}}
  - {at: 1200ms, restart: n3}
  - {at: 1200ms, for: 2000ms, clock: {nodes: n3, freeze: true}}
  - {at: 1250ms, for: 2s, partition: {from: clients, to: [n2, n3]}}
  - {at: 1700ms, for: 2000ms, partition: {isolate: n2}}
  - {at: 1710ms, restart: [n1, n3]}
