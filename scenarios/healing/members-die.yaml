faultline: 1
name: members-die
description: All three original members die one after another, and the cluster replaces each with a spare.
extends: like-etcd.yaml
duration: 30s
heal_at: 30s  # the crashed nodes never come back
cluster.nodes: 6
cluster.raft.voters: [n1, n2, n3]
cluster.raft.snapshots: {entries: 100, keep: 20}
cluster.raft.healing: {thresholds: {silence: 2s}}
workload: {clients: 4, rate: 100/s, timeout: 4s, start: 500ms, stop: 29500ms}
faults:
  - {at: 3s, crash: n1}
  - {at: 12s, crash: n2}
  - {at: 21s, crash: n3}
expect:
  - safety
  - linearizable
  - available
  - redundancy: {within: 8s}
  - {measure: replacements, at_least: 3}
