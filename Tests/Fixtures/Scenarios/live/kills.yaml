faultline: 1
name: kills
description: A single node is killed repeatedly while clients write continuously. There are no peers to mask data lost from its log.
duration: 120s
cluster:
  nodes: 1
  program: raft-kv
  raft: {election_timeout: 2ms..4ms, heartbeat: 1ms, check_quorum: false, snapshots: {entries: 8, keep: 4}}
network: {latency: 0ms}
workload:
  clients: 4
  think: 0ms
  in_flight: 2
  mix: {put: 95%, get: 5%}
  keys: {uniform: {count: 8}}
  retry: {initial: 10ms, max: 10ms}
  timeout: 5s
  stop: 119s
telemetry: {sampler: always_off}
faults:
  - every: 120ms..180ms
    between: [0s, 118s]
    one_of:
      - {restart: n1}
expect:
  - safety
  - linearizable
  - {measure: lost_writes, at_most: 0}
