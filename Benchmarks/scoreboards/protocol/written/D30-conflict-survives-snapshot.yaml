faultline: 1
name: d30-conflict-survives-snapshot
description: n1 appends entry 100 alone, and then receives a snapshot that ends with another entry 100.
extends: ../raft.yaml
seed: 1
duration: 16s
# The next snapshot would let the follower catch up.
cluster.server.environment.SNAPSHOT_THRESHOLD: 100
faults:
  - {at: 0ms, for: 650ms, clock: {nodes: [n2, n3], freeze: true}}
  - {when: {nodes: n1, line: '"commit": 99,'}, for: 1200ms, partition: {isolate: n1}}
