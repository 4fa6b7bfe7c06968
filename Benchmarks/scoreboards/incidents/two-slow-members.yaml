faultline: 1
name: two-slow-members
description: >-
  The leader and one other member are slow. PD moved leaders away from a slow store only if it was
  the only slow one.
  https://github.com/tikv/pd/issues/4882
duration: 20s
heal_at: 20s
cluster:
  nodes: 5
  raft:
    voters: [n1, n2, n3, n4, n5]
    initial_state: {leader: n1}
    work: 400us
    healing: on
network: {latency: 1ms..3ms}
workload: {clients: 2, rate: 20/s}
faults:
  - {at: 1s, load: {nodes: [n1, n2], cpu: 99%, of: host}}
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
      - policy: {command: [python3, naive.py, only_one_slow]}
      - on
