faultline: 1
name: members-die
description: All three original members die one after another, and the cluster replaces each with a spare.
duration: 40s
cluster:
  nodes: 6
  program: raft-kv
  raft:
    voters: [n1, n2, n3]
    healing: {thresholds: {silence: 4s}}
network: {latency: 1ms..3ms}
workload: {clients: 3, rate: 50/s}
faults:
  - {at: 2s, crash: n1}
  - {at: 14s, crash: n2}
  - {at: 26s, crash: n3}
expect:
  - safety
  - linearizable
