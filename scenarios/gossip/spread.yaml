faultline: 1
name: spread
description: Thirty nodes spread twenty rumors over a lossy network, with a partition and a crash.
seed: 4
duration: 20s
cluster:
  nodes: 30
  program: gossip
  gossip: {interval: 200ms, fanout: 2, rumors: 20}
network:
  transport: datagram
  latency: {exponential: {min: 1ms, mean: 5ms}}
  loss: 5%
faults:
  - {at: 2s, for: 3s, partition: halves}
  - {at: 6s, for: 1s, crash: minority}
expect:
  - safety
  - eventually: {converges: state, within: 5s}
  - {measure: spread_time.p50, at_most: 5s}
