faultline: 1
name: core-heals
description: Crashes, pauses, partitions, lost disks and bad links, some of them permanent. A majority heals and must make progress while the other nodes stay faulty.
seed: 17
duration: 30s
heal_at: 20s
heal: core
cluster:
  nodes: 5
  program: raft-kv
  raft: {election_timeout: 150ms..300ms, heartbeat: 50ms}
  zones: {east: [n1, n2], west: [n3, n4], south: [n5]}
network:
  latency: {uniform: [1ms, 5ms]}
disks:
  sync: {lognormal: {median: 2ms, p99: 12ms}}
workload:
  clients: 4
  rate: 100/s
  mix: {put: 50%, get: 40%, delete: 5%, cas: 5%}
  keys: {uniform: {count: 64}}
  start: 1s
  stop: 29s
faults:
  - every: 500ms..2s
    between: [3s, 20s]
    one_of:
      - {crash: some, for: 8s}
      - {pause: random, for: 8s}
      - {wipe: random, for: 2s, weight: 2}
      - {power: {zone: random}, for: 6s}
      - {slow: {nodes: random, each: 5ms..50ms}, for: 8s}
      - {disk: {nodes: random, stall: true}, for: 6s}
      - {partition: halves, for: 5s}
      - {partition: {from: random, to: random}, for: 6s, flap: {up: 100ms..300ms, down: 100ms..300ms}}
      - {partition: ring, for: 5s, hold: true}
      - {link: {from: random, to: others, drop: 50%}, for: 8s}
      - {rolling_restart: {nodes: all, each: 300ms, between: 300ms}, for: 4s}
expect:
  - safety
  - linearizable
  - recovers: {within: 4s}
