# Reported in https://github.com/hashicorp/consul/issues/11986
faultline: 1
name: power-fails-within-100-ms
description: >-
  Three servers lose power within 100 ms. Two restart after ten seconds and resume service.
duration: 60s
cluster: {nodes: [a, b, c], program: raft-kv, raft: {heartbeat: 100ms, election_timeout: 1s..2s}}
workload: {clients: 4, rate: 40/s, mix: {put: 50%, get: 50%}, start: 3s, stop: 58s}
faults:
  - {at: 20s, for: 10s, power: a}
  - {at: 20100ms, for: 9900ms, power: b}
  - {at: 20100ms, for: 25s, power: c}
expect:
  - safety
  - linearizable
  - {measure: unavailability, at_most: 15s}
