faultline: 1
name: read-before-first-commit
description: n1 restarts, and cannot commit until the slow follower n3 has caught up.
extends: ../raft.yaml
seed: 2
duration: 5s
faults:
  - {at: 0ms, for: 650ms, clock: {nodes: [n2, n3], freeze: true}}
  - {at: 800ms, for: 1700ms, partition: {isolate: n3}}
  - {at: 2500ms, restart: n1}
  - {at: 2500ms, for: 1500ms, crash: n2}
  - {at: 2500ms, for: 1500ms, latency: {from: n3, to: n1, add: 60ms}}
