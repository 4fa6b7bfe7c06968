faultline: 1
name: revoked-leader
description: The leader is revoked and keeps sending. The others reject it within half the CRL lifetime and elect a new leader.
duration: 30m
cluster:
  nodes: 5
  program: raft-kv
  raft: {election_timeout: 5s..10s, heartbeat: 2s}
workload: {clients: 2, rate: 0.2/s, timeout: 30s, start: 1m}
identity:
  revocation: {mode: hard-fail, method: crl, valid_for: 4m}
faults:
  - {at: 10m, revoke: {nodes: leader}}
expect:
  - safety
  - linearizable
  - {measure: exposure_time, at_most: 135s}
  - {measure: wrongly_refused, at_most: 0}
  - {measure: leader_changes, at_least: 2}
  - {measure: availability, at_least: 80%}
