faultline: 1
name: counter
description: Clients add to a counter in raft-kv while the leader's responses are lost.
duration: 12s
cluster:
  nodes: 3
  program: raft-kv
network:
  latency: 1ms..5ms
workload: {type: counter, clients: 3, rate: 40/s, start: 1s, stop: 10s, final_reads: 11s}
faults:
  - {at: 3s, for: 2s, link: {from: leader, to: clients, drop: 30%}}
  - {at: 6s, for: 2s, crash: leader}
expect:
  - safety
  - linearizable
