faultline: 1
name: hunt-members
description: Membership changes and leadership transfers during crashes, partitions and message delays.
seed: 1
duration: 60s
cluster:
  nodes: 6
  raft: {voters: [n1, n2, n3], randomize: true}
network:
  transport: datagram
  latency: {lognormal: {median: 1ms, p99: 15ms}}
  loss: 1%
  duplication: 1%
  reordering: 2%
  reorder_delay: 20ms
disks:
  sync: {exponential: {min: 300us, mean: 2ms}}
workload:
  clients: 6
  rate: 50/s
  mix: {put: 45%, get: 35%, cas: 20%}
  reads: {read_index: 50%, lease: 30%, follower: 20%}
  keys: {zipf: {count: 12, exponent: 0.8}}
  # A client that loses a packet tries the removed nodes too. With two losses, that can take more than a second.
  timeout: 2s
  start: 500ms
  stop: 59s
faults:
  - every: 150ms..1200ms
    between: [1s, 46s]
    one_of:
      - {membership: {turn: random}, weight: 5}
      - {membership: {turn: some}, weight: 3}
      - {membership: {add: random, remove: random}, weight: 2}
      - {membership: {learn: random}}
      - {membership: {remove: leader}, weight: 2}
      - {membership: abandon}
      - {transfer_leadership: all, weight: 2}
      - {transfer_leadership: random}
  - every: 300ms..1500ms
    between: [2s, 46s]
    swarm: true
    one_of:
      - {crash: leader, for: 600ms, weight: 3}
      - {crash: random, for: 900ms, weight: 3}
      - {crash: some, for: 3s, weight: 3}
      - {restart: some, weight: 2}
      - {power: all, for: 400ms}
      - {pause: leader, for: 700ms, weight: 2}
      - {pause: random, for: 900ms}
      - {partition: {isolate: leader}, for: 900ms, weight: 3}
      - {partition: halves, for: 1200ms, weight: 2}
      - {partition: {from: leader, to: others}, for: 1s}
      - {partition: {from: others, to: leader}, for: 1s}
      - {partition: bridge, for: 1500ms}
      - {disk: {nodes: random, stall: true}, for: 700ms}
      - {slow: {nodes: random, each: 1ms..6ms}, for: 1s}
      - {link: {from: all, to: all, loss: 20%}, for: 900ms}
expect:
  - safety
  - linearizable
  - read_your_writes
  - monotonic_reads
  - monotonic_writes
  - committed_reads
  - {measure: lost_writes, at_most: 0}
  - recovers: {within: 5s}
  - eventually: {converges: state, within: 8s}
  - {measure: membership_changes_open, at_most: 0}
  - sometimes: [membership_changed, leadership_transferred, election_won, leader_deposed, log_truncated, snapshot_installed]
