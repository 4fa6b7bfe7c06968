faultline: 1
name: damaged-leader
description: The leader's log is corrupted, and all five servers lose power. The damaged server abstains until the others repair it.
seed: 3
duration: 20s
cluster:
  nodes: 5
network:
  latency: {uniform: [1ms, 5ms]}
workload:
  clients: 4
  rate: 100/s
  mix: {put: 50%, get: 50%}
  keys: {zipf: {count: 32, exponent: 0.9}}
  start: 1s
  stop: 19s
faults:
  - {at: 6s, damage: {nodes: leader, records: 20}}
  - {at: 6100ms, for: 500ms, crash: all}
  - {at: 10s, damage: {nodes: leader, records: 20}}
  - {at: 10100ms, restart: all}
expect:
  - safety
  - linearizable
  - recovers: {within: 2s}
  - {measure: availability, at_least: 80%}
