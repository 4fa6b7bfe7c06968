faultline: 1
name: lost-learner
description: >-
  A new member is lost before it has caught up. Cluster API kept its learner in etcd, so that no
  other member could join.
  https://github.com/kubernetes-sigs/cluster-api/issues/13221
duration: 30s
heal_at: 30s
cluster:
  nodes: 5
  raft:
    voters: [n1, n2, n3]
    initial_state: {leader: n1}
    healing: {thresholds: {silence: 3s}}
network: {latency: 1ms..3ms}
workload: {clients: 2, rate: 20/s}
faults:
  - {at: 1s, crash: n3}
  # The first spare cannot catch up, so it is still a learner when it crashes.
  - {at: 1s, for: 8s, link: {from: others, to: n4, kinds: [AppendEntries], drop: 100%}}
  - {at: 8s, crash: n4}
expect:
  - safety
  - linearizable
  - {available: {grace: 2s}}
  - {redundancy: {within: 15s}}
sweep:
  vary:
    # No loop, the naive loop, and the default loop.
    cluster.raft.healing:
      - off
      - thresholds: {silence: 3s}
        playbook: {member_down: [replace]}
        disable_safeguards: [healthy_target]
      - {thresholds: {silence: 3s}}
