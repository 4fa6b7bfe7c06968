# F02: A wiped disk is reported as new only on the first start, so a server that crashes before recording the data loss never learns of it.
faultline: 1
name: f02-impaired-abstains-1
description: A server starts on an empty, stalled disk and crashes before it persists that it lost data. After restarting, it must detect the loss again and not vote.
seed: 1
duration: 16s
cluster:
  nodes: 3
  program: raft-kv
disks:
  sync: {lognormal: {median: 2ms, p99: 12ms}}
  unsynced: lost
workload:
  retry: {initial: 25ms, factor: 1, max: 25ms, jitter: 80%}
  clients: 2
  rate: 50/s
  mix: {put: 60%, get: 40%}
  start: 1s
  stop: 15s
faults:
  - {at: 4s, for: 1s, wipe: n3}
  - {at: 4500ms, for: 1700ms, disk: {nodes: n3, stall: true}}
  - {at: 6s, for: 500ms, crash: all}
expect:
  - safety
  - linearizable
  - recovers: {within: 3s}
