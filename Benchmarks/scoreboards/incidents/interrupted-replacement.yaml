faultline: 1
name: interrupted-replacement
description: >-
  The controller restarts during a replacement. Cluster API had already removed the etcd member, and
  then refused to remediate a cluster of two.
  https://github.com/kubernetes-sigs/cluster-api/issues/4365
duration: 32s
heal_at: 32s
cluster:
  nodes: 4
  raft:
    voters: [n1, n2, n3]
    initial_state: {leader: n1}
    healing: {thresholds: {silence: 3s}}
network: {latency: 1ms..3ms}
workload: {clients: 2, rate: 20/s}
faults:
  - {at: 1s, crash: n3}
  # The spare catches up slowly, so that the leader fails in the middle of the replacement.
  - {at: 1s, for: 11s, link: {from: others, to: n4, kinds: [AppendEntries], drop: 100%}}
  - {at: 11s, restart: leader}
expect:
  - safety
  - linearizable
  - {available: {grace: 2s}}
  - {redundancy: {within: 18s}}
sweep:
  vary:
    # No loop, the naive loop, and the default loop.
    cluster.raft.healing:
      - off
      - thresholds: {silence: 3s}
        disable_safeguards: [minimum_size]
        policy: {command: [python3, naive.py, cannot_resume]}
      - {thresholds: {silence: 3s}}
