faultline: 1
name: d14-stale-rejection-obeyed
description: A new leader receives a second copy of a rejection after n3 has caught up.
extends: ../raft.yaml
seed: 1
duration: 5s
# The next snapshot would let the follower catch up.
cluster.server.environment.SNAPSHOT_THRESHOLD: 100
faults:
  - {at: 0ms, for: 650ms, clock: {nodes: [n2, n3], freeze: true}}
  - {at: 2700ms, for: 1100ms, partition: {isolate: n3}}
  - {at: 3150ms, restart: n1}
  - {at: 3800ms, for: 150ms, link: {from: n3, to: others, duplication: 100%, reordering: 40%, reorder_delay: 100ms..150ms}}
