faultline: 1
name: slow-leader-network
description: >-
  The leader's network has 50 ms of extra latency. PD's throughput stayed low for as long as the
  delay lasted.
  https://github.com/tikv/pd/issues/9562
duration: 20s
heal_at: 20s
cluster:
  nodes: 3
  raft:
    voters: [n1, n2, n3]
    initial_state: {leader: n1}
    healing: on
network: {latency: 1ms..3ms}
workload: {clients: 2, rate: 20/s}
faults:
  - {at: 1s, latency: {from: n1, to: others, add: 50ms}}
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
      - thresholds: {slowness: off}
      - on
