faultline: 1
name: restarts
description: Replicas crash repeatedly with writes in flight, and buffer few deltas for their peers. No persisted update is lost, and no sequence number of a lost update is reused.
seed: 8
duration: 60s
cluster:
  nodes: 7
  program: crdt
  crdt: {interval: 300ms, deltas: 6, operations: 500}
network:
  transport: datagram
  latency: {exponential: {min: 1ms, mean: 10ms}}
  loss: 5%
  duplication: 5%
  reordering: 10%
  reorder_delay: {exponential: {mean: 400ms, min: 1ms}}
disks:
  sync: {lognormal: {median: 10ms, p99: 200ms}}
  unsynced: sectors
faults:
  - every: 400ms..1200ms
    between: [1s, 35s]
    one_of:
      - {crash: random, for: 300ms, weight: 3}
      - {crash: minority, for: 1s}
      - {restart: all}
      - {partition: halves, for: 1s}
      - {disk: {nodes: some, sync: 100ms..400ms}, for: 1s}
expect:
  - safety
  - eventually: {converges: state, within: 10s}
