faultline: 1
name: authority-down
description: All identity servers are down for almost half the SVID lifetime, with up to ten minutes of clock skew. No node loses service.
duration: 2h
cluster:
  nodes: 3
  program: raft-kv
  raft: {election_timeout: 5s..10s, heartbeat: 2s}
workload: {clients: 2, rate: 0.2/s, timeout: 30s, start: 1m}
clocks: {offset: 5m}
identity:
  # A receiver whose clock is ten minutes behind the server's must accept a new SVID.
  backdate: 10m
  # Of the 70 minutes, 30 are reserved for the outage, 10 for clock skew and 2 for backoff.
  renew_at: 40%
faults:
  - {at: 20m, for: 1799s, crash: [spire1, spire2, spire3]}
  - {at: 72m, for: 1799s, crash: [spire1, spire2, spire3]}
expect:
  - safety
  - linearizable
  - {measure: wrongly_refused, at_most: 0}
  - {measure: renewal_time, at_least: 2m}
  - {measure: availability, at_least: 100%}
