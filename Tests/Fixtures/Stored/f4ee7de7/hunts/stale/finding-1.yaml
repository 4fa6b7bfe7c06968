# lost-write: stale failed: linearizability violated: c3 read k1 and got nothing, but a value had already been written; possible values were 33, 36
faultline: 1
name: stale
description: "Reads from a deposed leader, in Zürich and 東京"
duration: 4s
finding: {id: "lost-write", seeds: 0}
cluster:
  nodes: 3
network:
  latency: 95us..1900us
workload:
  clients: 3
  rate: 40/s
  keys: 2
  reads: local
faults:
  - {at: 955400us, for: 4100us, power: [n1, n2, n3]}
expect:
  - safety
  - {linearizable: {budget: 50000000}}
