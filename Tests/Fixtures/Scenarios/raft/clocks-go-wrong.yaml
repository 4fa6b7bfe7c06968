faultline: 1
name: clocks-go-wrong
description: Clocks jump, run fast and freeze in turn while the leader serves lease reads.
seed: 5
duration: 40s
cluster:
  nodes: 5
  raft: {clock_error: 20%}
network:
  latency: {uniform: [1ms, 5ms]}
clocks: {drift: 1%, offset: 1h}
workload:
  clients: 4
  rate: 100/s
  mix: {put: 40%, get: 60%}
  reads: {lease: 80%, read_index: 20%}
  keys: {zipf: {count: 16, exponent: 0.9}}
  start: 1s
  stop: 39s
faults:
  - every: 300ms..900ms
    between: [3s, 28s]
    swarm: true
    one_of:
      - {clock: {nodes: random, step: 5s}, weight: 2}
      - {clock: {nodes: leader, step: -1h}, weight: 2}
      - {clock: {nodes: random, slew: 10%}, for: 2s}
      - {clock: {nodes: random, fast: 10%}, for: 2s}
      - {clock: {nodes: leader, slow: 10%}, for: 2s}
      - {pause: leader, for: 500ms}
      - {partition: {isolate: leader}, for: 600ms}
  - {at: 12s, for: 2s, clock: {nodes: follower, freeze: true}}
expect:
  - safety
  - linearizable
  - recovers: {within: 3s}
  - {measure: availability, at_least: 50%}
