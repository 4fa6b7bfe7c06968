faultline: 1
name: hunt-three
description: Three voters and four spares with the default loop, for hunts.
extends: like-etcd.yaml
duration: 100s
heal_at: 90s
cluster.nodes: 7
cluster.raft.voters: [n1, n2, n3]
cluster.raft.snapshots: {entries: 50, keep: 10}
cluster.raft.healing: on
workload: {clients: 3, rate: 6/s}
hunt: {with: [wipe, io_error]}
expect:
  - safety
  - linearizable
  - available: {grace: 15s}
  - redundancy: {within: 55s} # After a restart, the loop waits up to three times `silence`.
