faultline: 1
name: transfer-to-lagging-member
description: >-
  Leadership must move while one member is far behind. CockroachDB transferred leases to replicas
  that were waiting for a snapshot, which made their ranges unavailable.
  https://github.com/cockroachdb/cockroach/issues/68539
duration: 20s
heal_at: 20s
cluster:
  nodes: 5
  raft:
    voters: [n1, n2, n3, n4, n5]
    initial_state: {leader: n1}
    healing: on
network: {latency: 1ms..3ms}
workload: {clients: 2, rate: 20/s}
faults:
  - {at: 1s, link: {from: others, to: n2, kinds: [AppendEntries], drop: 100%}}
  - {at: 2s, latency: {from: n1, to: others, add: 50ms}}
expect:
  - safety
  - linearizable
  - {available: {grace: 2s}}
  - {measure: client_latency.p50, at_most: 30ms}
sweep:
  vary:
    # No loop, the naive loop, and the default loop.
    cluster.raft.healing:
      - off
      - disable_safeguards: [healthy_target]
      - on
