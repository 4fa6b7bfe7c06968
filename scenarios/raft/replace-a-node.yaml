faultline: 1
name: replace-a-node
description: A node fails permanently, and a spare replaces it under load using joint consensus. The leader then transfers leadership and leaves too.
seed: 7
duration: 20s
cluster:
  nodes: 5
  program: raft-kv
  raft:
    voters: [n1, n2, n3]
    election_timeout: 150ms..300ms
    heartbeat: 50ms
    snapshots: {entries: 500, keep: 100}
network:
  latency: {uniform: [1ms, 5ms]}
workload:
  clients: 4
  rate: 200/s
  mix: {put: 40%, get: 50%, cas: 10%}
  keys: {zipf: {count: 64, exponent: 0.99}}
  start: 1s
  stop: 19s
faults:
  - {at: 5s, for: 12s, crash: n3}
  - {at: 7s, membership: {add: n4, remove: n3}}
  - {at: 10s, transfer_leadership: all}
  - {at: 13s, membership: {add: n5, remove: leader}}
expect:
  - safety
  - linearizable
  - recovers: {within: 2s}
  - {measure: membership_changes, at_least: 2}
  - {measure: unavailability.max, at_most: 1s}
  - {measure: availability, at_least: 99%}
