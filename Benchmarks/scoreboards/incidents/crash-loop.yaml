faultline: 1
name: crash-loop
description: >-
  A member crashes again and again. The operator replaced a member only if its pod was lost, so the
  crash loop continued forever.
  https://github.com/cozystack/etcd-operator/pull/336
duration: 30s
heal_at: 30s
cluster:
  nodes: 4
  raft:
    voters: [n1, n2, n3]
    initial_state: {leader: n1}
    healing: on
network: {latency: 1ms..3ms}
workload: {clients: 2, rate: 20/s}
faults:
  - {every: 3s, between: [0s, 28s], one_of: [{crash: n3, for: 1900ms}]}
  - {at: 22s, crash: n2}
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
      - thresholds: {restarts: off}
      - on
