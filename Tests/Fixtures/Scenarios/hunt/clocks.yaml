faultline: 1
name: hunt-clocks
description: Lease reads under clock drift, jumps and freezes, paused and slow processes, and delayed messages.
seed: 1
duration: 60s
cluster:
  nodes: 5
  raft: {heartbeat: 110ms, election_timeout: 250ms..330ms, clock_error: 30%}
network:
  latency: {lognormal: {median: 1ms, p99: 20ms}}
clocks: {drift: 28%, offset: 10m}
disks:
  sync: {exponential: {min: 200us, mean: 1ms}}
workload:
  clients: 12
  rate: 90/s
  mix: {put: 35%, get: 55%, cas: 10%}
  reads: {lease: 50%, read_index: 40%, follower: 10%}
  keys: {zipf: {count: 6, exponent: 0.6}}
  timeout: 400ms
  start: 500ms
  stop: 59s
faults:
  - every: 300ms..1500ms
    between: [2s, 50s]
    swarm: true
    one_of:
      - {partition: {isolate: leader}, for: 800ms, weight: 4}
      - {partition: {from: leader, to: followers}, for: 700ms, weight: 3}
      - {partition: {from: followers, to: leader}, for: 700ms, weight: 2}
      - {partition: halves, for: 800ms, weight: 4}
      - {partition: halves, hold: true, for: 400ms, weight: 2}
      - {pause: leader, for: 400ms, weight: 3}
      - {pause: random, for: 600ms}
      - {partition: {isolate: some}, for: 600ms, weight: 2}
      - {slow: {nodes: some, each: 1ms..5ms}, for: 1s}
      - {crash: leader, for: 400ms}
      - {restart: minority}
  - every: 200ms..1s
    between: [2s, 50s]
    swarm: true
    one_of:
      - {clock: {nodes: random, step: 3s}}
      - {clock: {nodes: leader, step: -30s}, weight: 2}
      - {clock: {nodes: random, slew: 5%}, for: 1s}
      - {clock: {nodes: followers, fast: 28%}, for: 3s, weight: 2}
      - {clock: {nodes: leader, slow: 28%}, for: 3s, weight: 2}
      - {clock: {nodes: follower, freeze: true}, for: 500ms}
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
  - {measure: operations_ok, at_least: 500}
