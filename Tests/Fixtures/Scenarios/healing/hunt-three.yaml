faultline: 1
name: quick-hunt-three
description: Three voters and four spares, for hunts. The thresholds are low, so that a short run has several repairs.
duration: 30s
heal_at: 27s
cluster:
  nodes: 7
  program: raft-kv
  raft:
    voters: [n1, n2, n3]
    snapshots: {entries: 50, keep: 10}
    healing:
      interval: 250ms
      thresholds: {silence: 1500ms, lag: 2s}
      cooldown: 2s
      action_timeout: 5s
      remediation_timeout: 1s
network: {latency: 1ms..3ms}
workload: {clients: 3, rate: 20/s}
hunt: {with: [wipe, io_error]}
expect:
  - safety
  - linearizable
  - available: {grace: 4s}
  - redundancy: {within: 8s}
