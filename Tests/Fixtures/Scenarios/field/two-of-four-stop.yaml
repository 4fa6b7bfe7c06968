# Reported in https://github.com/canonical/dqlite/issues/323
faultline: 1
name: two-of-four-stop
description: >-
  Two of four servers stop simultaneously, which leaves no majority. One restarts after ten seconds, and service
  resumes.
duration: 50s
cluster: {nodes: 4, program: raft-kv, raft: {heartbeat: 100ms, election_timeout: 1s..2s}}
workload: {clients: 4, rate: 40/s, mix: {put: 50%, get: 50%}, start: 3s, stop: 48s}
faults:
  - {at: 15s, for: 10s, crash: n1}
  - {at: 15s, for: 25s, crash: n2}
expect:
  - safety
  - linearizable
  - {measure: unavailability, at_most: 14s}
  - {measure: unavailability, at_least: 8s}
