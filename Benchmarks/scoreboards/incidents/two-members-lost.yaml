faultline: 1
name: two-members-lost
description: >-
  Two of five members are lost at once. Cluster API removed one. Its preflight checks then blocked
  the replacement, and the unfinished remediation blocked the second one.
  https://github.com/kubernetes-sigs/cluster-api/issues/10125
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
expect:
  - safety
  - linearizable
  - {available: {grace: 2s}}
  - {redundancy: {within: 12s}}
sweep:
  vary:
    # No loop, the naive loop, and the default loop.
    cluster.raft.healing:
      - off
      - thresholds: {silence: 3s}
        disable_safeguards: [minimum_size]
        policy: {command: [python3, naive.py, deadlock]}
      - {thresholds: {silence: 3s}}
