faultline: 1
name: raft
description: The built-in Raft with varied settings, read modes and admin commands, and no faults.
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
expect: &all [safety, linearizable, {recovers: {within: 3s}}, {eventually: {converges: state, within: 3s}}]
sweep:
  vary:
    cluster+network.transport+clocks+hunt+expect:
      - - {nodes: 5, raft: {pre_vote: false, snapshots: &snapshots {entries: 30, keep: 5, chunk_size: 256B, in_flight: 1KiB}}}
        - datagram
        - {}
        - {with: [io_error]}
        - *all
      - - {nodes: 5, raft: {voters: [n1, n2, n3], snapshots: {entries: 10, keep: 0}}}
        - datagram
        - {}
        - actions:
            - {membership: {turn: random}, weight: 3}
            - {membership: {turn: some}, weight: 3}
            - {membership: {add: random, remove: random}}
            - {membership: {remove: leader}}
            - {membership: {learn: random}}
            - {membership: abandon}
            - {transfer_leadership: random}
        - *all
      - - {nodes: 5, raft: {snapshots: *snapshots}}
        - stream
        - {}
        - {with: [wipe, damage, io_error]}
        - *all
      - - {nodes: 5, raft: {heartbeat: 110ms, election_timeout: 250ms..330ms, clock_error: 30%}}
        - stream
        - {drift: 28%}
        - {clock_error: 10s}
        - *all
      - - {nodes: 3, raft: {snapshots: *snapshots}}
        - stream
        - {}
        - {nodes: minority, without: [latency, link, slow, disk]}
        - [safety, linearizable, {measure: unavailability, at_most: 2500ms}]
