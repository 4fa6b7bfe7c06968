faultline: 1
name: nemesis
description: Twenty seconds of random crashes, pauses, partitions and slow links, with datagrams that are lost, duplicated and reordered.
seed: 13
duration: 40s
cluster:
  nodes: 5
  program: raft-kv
  raft: {election_timeout: 150ms..300ms, heartbeat: 50ms}
network:
  transport: datagram
  latency: {lognormal: {median: 2ms, p99: 15ms}}
  loss: 0.5%
  duplication: 0.5%
  reordering: 2%
disks:
  sync: {exponential: {min: 500us, mean: 1ms}}
workload:
  clients: 4
  rate: 100/s
  mix: {put: 40%, get: 40%, delete: 5%, cas: 15%}
  keys: {zipf: {count: 32, exponent: 0.9}}
  start: 1s
  stop: 39s
faults:
  - every: 1s..3s
    between: [4s, 26s]
    one_of:
      - {crash: random, for: 1s}
      - {crash: leader, for: 800ms}
      - {pause: random, for: 1s}
      - {partition: halves, for: 1500ms}
      - {partition: ring, for: 1s}
      - {partition: bridge, for: 1s}
      - {restart: minority}
      - {link: {from: leader, to: others, latency: {constant: 80ms}}, for: 2s}
      - {crash: clients, for: 500ms}
expect:
  - safety
  - linearizable
  - recovers: {within: 3s}
  - {measure: operations_ok, at_least: 500}
