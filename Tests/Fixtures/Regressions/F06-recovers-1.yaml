# F06: A server removed from the voters by an uncommitted configuration does not campaign, although the others need its vote and its log is longer.
faultline: 1
name: f06-recovers-1
description: A leader is partitioned right after appending the configuration that removes it. The other server needs its vote but cannot get it, so the removed leader must campaign.
seed: 1
duration: 16s
cluster:
  nodes: 2
  raft: {election_timeout: 1s..2s, heartbeat: 200ms}
network:
  latency: {constant: 50ms}
disks:
  sync: {constant: 1ms}
workload:
  retry: {initial: 25ms, factor: 1, max: 25ms, jitter: 80%}
  clients: 2
  rate: 10/s
  mix: {put: 100%}
  keys: {uniform: {count: 4}}
  start: 3s
  stop: 15s
faults:
  - {at: 5s, membership: {remove: leader}}
  - {at: 5060ms, for: 3s, partition: {from: leader, to: others}}
expect:
  - safety
  - recovers: {within: 5s}
