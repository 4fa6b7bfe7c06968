faultline: 1
name: hunt-datagrams
description: Datagrams that are lost, duplicated or delayed past an election, plus partitions of every shape, crashes and pauses. Pre-vote is off, and settings are randomized per seed.
seed: 1
duration: 60s
cluster:
  nodes: 5
  raft: {randomize: true, pre_vote: false, heartbeat: 100ms}
network:
  transport: datagram
  latency: {lognormal: {median: 3ms, p99: 50ms}}
  loss: 1%
  duplication: 3%
  reordering: 6%
  reorder_delay: {exponential: {mean: 60ms, min: 1ms}}
disks:
  sync: {exponential: {min: 500us, mean: 2ms}}
workload:
  clients: 5
  # Some seeds allow only one entry in flight. At a higher request rate, writes would never recover.
  rate: 20/s
  mix: {put: 40%, get: 35%, delete: 5%, cas: 20%}
  reads: {read_index: 40%, log: 10%, follower: 40%, session: 10%}
  keys: {uniform: {count: 48}}
  timeout: 1s
  start: 500ms
  stop: 59s
faults:
  - every: 300ms..1500ms
    between: [2s, 50s]
    swarm: true
    one_of:
      - {partition: halves, for: 900ms, weight: 3}
      - {partition: {isolate: leader}, for: 700ms, weight: 3}
      - {partition: {isolate: some}, for: 1s, weight: 2}
      - {partition: bridge, for: 1s, weight: 2}
      - {partition: ring, for: 1s}
      - {partition: {from: leader, to: others}, for: 800ms, weight: 2}
      - {partition: {from: others, to: leader}, for: 800ms, weight: 2}
      - {partition: {isolate: leader}, hold: true, for: 500ms, weight: 2}
      - {link: {from: leader, to: others, latency: 100ms..300ms}, for: 1s, weight: 2}
      - {link: {from: all, to: all, latency: 50ms..250ms}, for: 2s, weight: 4}
      - {link: {from: all, to: all, loss: 20%}, for: 1500ms}
      - {crash: random, for: 500ms, weight: 2}
      - {crash: leader, for: 500ms}
      - {restart: leader, weight: 2}
      - {restart: followers, weight: 2}
      - {restart: all}
      - {pause: leader, for: 700ms}
      - {pause: some, for: 500ms}
      - {disk: {nodes: some, sync: 20ms..80ms}, for: 1s}
expect:
  - safety
  - linearizable
  - read_your_writes
  - monotonic_reads
  - monotonic_writes
  - committed_reads
  - {measure: lost_writes, at_most: 0}
  - recovers: {within: 10s}
  - eventually: {converges: state, within: 8s}
  - {measure: operations_ok, at_least: 300}
