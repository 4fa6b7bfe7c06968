faultline: 1
name: partitioned-monitor
description: >-
  Two of three members stop responding to the monitor, while replication still works. Kubernetes
  evicted the healthy etcd pods, and the cluster lost its quorum.
  https://github.com/coreos/tectonic-installer/issues/798
duration: 20s
heal_at: 20s
cluster:
  nodes: 3
  restart_after: 8s
  raft:
    voters: [n1, n2, n3]
    initial_state: {leader: n1}
    healing: {thresholds: {silence: 3s}}
network: {latency: 1ms..3ms}
workload: {clients: 2, rate: 20/s}
faults:
  - {at: 2s, for: 12s, link: {from: [n2, n3], to: n1, kinds: [Healing], drop: 100%}}
expect:
  - safety
  - linearizable
  - {available: {grace: 2s}}
  - {measure: availability, at_least: 95%}
sweep:
  vary:
    # No loop, the naive loop, and the default loop.
    cluster.raft.healing:
      - {policy: none} # Only probes, because the fault would otherwise have no effect.
      - thresholds: {silence: 3s}
        playbook: {member_down: [restart]}
        disable_safeguards: [quorum, common_cause]
      - {thresholds: {silence: 3s}}
