faultline: 1
name: hunt-followers
description: Only followers fail, so a single leader must repair them all. In the other hunts, a leader change can mask an incomplete repair.
seed: 1
duration: 60s
cluster:
  nodes: 5
  raft: {snapshots: {entries: 200, keep: 50, chunk_size: 256B, in_flight: 1KiB}}
network:
  latency: {lognormal: {median: 1ms, p99: 10ms}}
disks:
  sync: {exponential: {min: 500us, mean: 2ms}}
workload:
  clients: 4
  rate: 40/s
  mix: {put: 45%, get: 35%, cas: 20%}
  reads: {read_index: 50%, follower: 30%, session: 20%}
  keys: {zipf: {count: 12, exponent: 0.8}}
  start: 500ms
  stop: 59s
faults:
  - every: 1s..3s
    between: [2s, 50s]
    swarm: true
    one_of:
      - {disk: {nodes: follower, lost: 100%}, for: 3s, weight: 3}
      - {disk: {nodes: follower, lost: 30%}, for: 2s}
      - {disk: {nodes: follower, misdirected: 5%}, for: 2s}
      - {disk: {nodes: follower, stall: true}, for: 1s}
      - {damage: follower}
  - every: 300ms..1500ms
    between: [2s, 50s]
    one_at_a_time: true
    one_of:
      - {restart: follower, weight: 3}
      - {power: follower, for: 500ms, weight: 3}
      - {crash: follower, for: 3s}
      - {pause: follower, for: 1s}
      - {partition: {isolate: follower}, for: 1500ms}
      - {partition: {from: follower, to: leader}, for: 1s}
expect:
  - safety
  - linearizable
  - read_your_writes
  - monotonic_reads
  - monotonic_writes
  - committed_reads
  - {measure: lost_writes, at_most: 0}
  - recovers: {within: 2s}
  - eventually: {converges: state, within: 3s}
