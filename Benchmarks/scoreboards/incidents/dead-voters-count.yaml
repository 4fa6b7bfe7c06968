faultline: 1
name: dead-voters-count
description: >-
  Two of five servers are terminated, two new ones join, and two more are terminated. With a cleanup
  threshold of one hour, Vault still counted the dead voters and lost its quorum.
  https://github.com/hashicorp/vault/issues/18004
duration: 20s
heal_at: 20s
cluster:
  nodes: 7
  raft:
    voters: [n1, n2, n3, n4, n5]
    initial_state: {leader: n1}
    healing: {thresholds: {silence: 3s}}
network: {latency: 1ms..3ms}
workload: {clients: 2, rate: 20/s}
faults:
  - {at: 1s, crash: [n4, n5]}
  - {at: 2s, membership: {add: [n6, n7]}}
  - {at: 12s, crash: [n2, n3]}
expect:
  - safety
  - linearizable
  - {available: {grace: 2s}}
  - {measure: availability, at_least: 95%}
sweep:
  vary:
    # No loop, the naive loop, and the default loop.
    cluster.raft.healing:
      - off
      - thresholds: {silence: 1h}
      - {thresholds: {silence: 3s}}
