faultline: 1
name: bad-disks
description: Disks fail intermittently, fill up and stall. A replica exits when a write fails, and restarts with only its persisted state.
seed: 4
duration: 60s
cluster:
  nodes: 5
  program: crdt
  crdt: {interval: 200ms, operations: 900}
  restart_after: 300ms
network:
  latency: {uniform: [1ms, 15ms]}
disks:
  sync: {exponential: {min: 1ms, mean: 12ms}}
  failure: 1%
  lost: 3%
  unsynced: sectors
faults:
  - every: 500ms..2s
    between: [1s, 32s]
    one_of:
      - {disk: {nodes: random, full: true}, for: 60ms, weight: 3}
      - {disk: {nodes: some, stall: true}, for: 400ms}
      - {crash: random, for: 300ms, weight: 2}
      - {power: random, for: 400ms}
expect:
  - safety
  - eventually: {converges: state, within: 10s}
