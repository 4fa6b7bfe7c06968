faultline: 1
name: majority-in-one-zone
description: >-
  A member is replaced, and later a zone fails. The Talos control plane provider chose zones at
  random, and put all members into one zone. The report mentions no zone outage.
  https://github.com/siderolabs/cluster-api-control-plane-provider-talos/pull/256
duration: 20s
heal_at: 20s
cluster:
  nodes: 5
  zones: {a: [n1, n4], b: [n2], c: [n3, n5]}
  raft:
    voters: [n1, n2, n3]
    initial_state: {leader: n1}
    healing: {thresholds: {silence: 3s}}
network: {latency: 1ms..3ms}
workload: {clients: 2, rate: 20/s}
faults:
  - {at: 1s, crash: n3}
  - {at: 12s, crash: {zone: a}}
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
      - thresholds: {silence: 3s}
        disable_safeguards: [zones]
      - {thresholds: {silence: 3s}}
