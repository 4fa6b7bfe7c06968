faultline: 1
name: quick-hunt-five-in-zones
description: Five voters and four spares in three zones, for hunts that include zone outages.
duration: 30s
heal_at: 27s
cluster:
  nodes: 9
  zones: {east: [n1, n4, n7], west: [n2, n5, n8], north: [n3, n6, n9]}
  program: raft-kv
  raft:
    voters: [n1, n2, n3, n4, n5]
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
