faultline: 1
name: hunt-partial
description: Three servers get one fault at a time. Two of them always stay connected and must keep making progress.
seed: 1
duration: 60s
cluster:
  nodes: 3
  raft: {snapshots: {entries: 30, keep: 5, chunk_size: 256B, in_flight: 1KiB}}
network:
  latency: {lognormal: {median: 1ms, p99: 10ms}}
disks:
  sync: {exponential: {min: 500us, mean: 2ms}}
workload:
  clients: 4
  rate: 55/s
  mix: {put: 45%, get: 35%, cas: 20%}
  reads: {read_index: 70%, lease: 30%}
  keys: {zipf: {count: 12, exponent: 0.8}}
  start: 500ms
  stop: 59s
faults:
  - every: 200ms..800ms
    between: [2s, 52s]
    swarm: true
    one_at_a_time: true
    one_of:
      - {crash: leader, for: 900ms, weight: 3}
      - {crash: random, for: 900ms, weight: 2}
      - {restart: random, weight: 2}
      - {pause: random, for: 900ms, weight: 2}
      - {pause: leader, for: 700ms, weight: 2}
      - {partition: {isolate: leader}, for: 900ms, weight: 3}
      - {partition: {isolate: random}, for: 900ms, weight: 2}
      - {partition: {from: others, to: leader}, for: 6s}
      - {partition: {from: leader, to: others}, for: 6s}
      - {partition: {from: others, to: follower}, for: 1500ms, weight: 2}
      - {partition: {from: leader, to: follower}, for: 1500ms, weight: 3}
      - {partition: {from: follower, to: leader}, for: 1500ms, weight: 2}
      - {partition: bridge, for: 1500ms, weight: 2}
      - {disk: {nodes: random, stall: true}, for: 700ms}
      - {slow: {nodes: random, each: 1ms..4ms}, for: 1s}
      - {link: {from: all, to: all, loss: 2%}, for: 900ms}
expect:
  - safety
  - linearizable
  - read_your_writes
  - monotonic_reads
  - monotonic_writes
  - committed_reads
  - {measure: lost_writes, at_most: 0}
  - recovers: {within: 1500ms}
  - eventually: {converges: state, within: 3s}
  - {measure: unavailability, at_most: 2500ms}
