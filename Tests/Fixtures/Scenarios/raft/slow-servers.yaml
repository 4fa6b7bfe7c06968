faultline: 1
name: slow-servers
description: Servers process every message slowly. A slow leader falls behind, and the cluster either replaces it or waits.
seed: 2
duration: 30s
cluster:
  nodes: 5
network:
  latency: {uniform: [1ms, 3ms]}
workload:
  clients: 4
  rate: 100/s
  mix: {put: 50%, get: 50%}
  keys: {zipf: {count: 32, exponent: 0.9}}
  timeout: 2s
  start: 1s
  stop: 29s
faults:
  - {at: 3s, for: 3s, slow: {nodes: leader, each: {exponential: {mean: 1ms}}}}
  - {at: 8s, for: 4s, slow: {nodes: followers, each: 1ms..3ms}}
  - {at: 14s, for: 4s, slow: {nodes: leader, each: 20ms}}
  - {at: 15s, for: 1s, pause: random}
  - {at: 20s, for: 500ms, crash: random}
expect:
  - safety
  - linearizable
  - recovers: {within: 2s}
  - {measure: availability, at_least: 60%}
