faultline: 1
name: raft
description: The included Raft with its settings, its kinds of reads and its administration, and no faults.
duration: 30s
cluster:
  nodes: 5
network:
  latency: {lognormal: {median: 1ms, p99: 20ms}}
disks:
  sync: {exponential: {min: 500us, mean: 2ms}}
workload:
  clients: 6
  rate: 40/s
  mix: {put: 45%, get: 35%, cas: 20%}
  reads: {read_index: 35%, lease: 30%, follower: 35%}
  keys: 12
  start: 500ms
  stop: 29s
hunt:
  with: [wipe, damage, io_error]
  clock_error: 10s
expect: [safety, linearizable, {recovers: {within: 5s}}, {converges: {within: 5s}}]
sweep:
  vary:
    network.transport: [datagram, stream]
    cluster.raft+clocks+hunt.actions:
      - [{snapshots: &snapshots {entries: 30, keep: 5, piece: 256B, in_flight: 1KiB}}, {}, []]
      - [{pre_vote: false, snapshots: *snapshots, clock_error: 30%}, {drift: 28%}, []]
      - - {voters: [n1, n2, n3], snapshots: {entries: 10, keep: 0}}
        - {}
        - - {membership: {turn: random}, weight: 3}
          - {membership: {turn: some}, weight: 3}
          - {membership: {learn: random}}
          - {transfer_leadership: random}
