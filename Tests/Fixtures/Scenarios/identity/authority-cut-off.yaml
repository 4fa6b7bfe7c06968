faultline: 1
name: authority-cut-off
description: The identity servers are partitioned for longer than the SVID lifetime. All SVIDs expire, and the agents re-attest afterward.
duration: 1h
cluster:
  nodes: 3
  program: raft-kv
  raft: {election_timeout: 5s..10s, heartbeat: 2s}
workload: {clients: 2, rate: 0.2/s, timeout: 30s, start: 1m}
identity: {svid_ttl: 10m}
faults:
  - {at: 10m, for: 20m, partition: {isolate: [spire1, spire2, spire3]}}
expect:
  - safety
  - linearizable
  - {measure: lockout_time, at_least: 9m}
  - {measure: lockout_time, at_most: 17m}
  - recovers: {within: 3m}
