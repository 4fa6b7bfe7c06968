faultline: 1
name: rotation
description: SVIDs rotate every few minutes and the root every half hour, without affecting clients.
duration: 2h
cluster:
  nodes: 3
  program: raft-kv
  raft: {election_timeout: 5s..10s, heartbeat: 2s}
workload: {clients: 2, rate: 0.2/s, timeout: 30s, start: 1m}
identity: {svid_ttl: 10m, root_ttl: 1h}
expect:
  - safety
  - linearizable
  - {measure: wrongly_refused, at_most: 0}
  - {measure: svid_renewals, at_least: 100}
  - {measure: availability, at_least: 100%}
