# Reported in https://github.com/tikv/tikv/issues/18058
faultline: 1
name: slow-disk-takes-over
description: >-
  One server has a sync latency of 200 ms. The leader crashes, and leadership is transferred several times. The
  group must stay available under every leader.
duration: 60s
cluster: {nodes: [n1, n2, slow], program: raft-kv, raft: {heartbeat: 100ms, election_timeout: 1s..2s}}
workload: {clients: 4, rate: 20/s, mix: {put: 50%, get: 50%}, start: 3s, stop: 58s, timeout: 5s}
faults:
  - {at: 5s, for: 40s, disk: {nodes: slow, sync: 200ms}}
  - {at: 15s, for: 5s, crash: leader}
  - {at: 30s, transfer_leadership: all}
expect:
  - safety
  - linearizable
  - recovers: {within: 3s}
  - {measure: unavailability, at_most: 5s}
