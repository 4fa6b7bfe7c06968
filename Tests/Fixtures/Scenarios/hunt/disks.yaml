faultline: 1
name: hunt-disks
description: Slow disks with torn writes, corruption, lost syncs, stalls, full disks and wipes, plus full and partial restarts, crashes and partitions. Connection setup is slow and can fail.
seed: 1
duration: 60s
cluster:
  nodes: 5
  raft:
    heartbeat: 70ms
    snapshots: {entries: 30, keep: 5, chunk_size: 256B, in_flight: 1KiB}
  restart_after: 300ms
network:
  latency: {lognormal: {median: 1ms, p99: 20ms}}
  # Connection setup takes at least one round trip, and occasionally fails.
  setup: {lognormal: {median: 3ms, p99: 40ms}}
  setup_failure: 2%
  reconnect: {initial: 50ms, max: 400ms}
disks:
  sync: {exponential: {min: 500us, mean: 6ms}}
workload:
  clients: 5
  rate: 55/s
  mix: {put: 45%, get: 30%, delete: 5%, cas: 20%}
  reads: {read_index: 40%, log: 20%, follower: 20%, session: 20%}
  keys: {zipf: {count: 12, exponent: 0.8}}
  timeout: 800ms
  start: 500ms
  stop: 59s
faults:
  - every: 300ms..1500ms
    between: [2s, 50s]
    swarm: true
    one_of:
      - {restart: all, weight: 3}
      - {restart: leader, weight: 2}
      - {restart: minority, weight: 2}
      - {crash: random, for: 700ms, weight: 2}
      - {crash: leader, for: 700ms}
      - {crash: majority, for: 400ms}
      - {wipe: random, for: 200ms}
      - {damage: random}
      - {damage: {nodes: some, records: 3}}
      - {disk: {nodes: some, lost: 30%}, for: 1500ms}
      - {disk: {nodes: random, misdirected: 5%}, for: 1500ms}
      - {disk: {nodes: random, stall: true}, for: 600ms, weight: 2}
      - {disk: {nodes: leader, sync: 20ms..80ms}, for: 1500ms, weight: 2}
      - {disk: {nodes: random, full: true}, for: 300ms}
      - {disk: {nodes: all, failure: 5%}, for: 1s}
      - {partition: halves, for: 800ms, weight: 2}
      - {partition: {isolate: leader}, for: 800ms, weight: 2}
      - {partition: {from: leader, to: others}, for: 700ms}
      - {pause: leader, for: 600ms}
      - {link: {from: all, to: all, loss: 5%, setup_failure: 30%}, for: 1s}
expect:
  - safety
  - linearizable
  - read_your_writes
  - monotonic_reads
  - monotonic_writes
  - committed_reads
  - {measure: lost_writes, at_most: 0}
  - recovers: {within: 3s}
  - eventually: {converges: state, within: 5s}
  - {measure: operations_ok, at_least: 300}
