faultline: 1
name: restart-during-snapshot
description: >-
  A member needs longer to receive a snapshot than the liveness probe allows. The probe killed etcd
  again and again. Pull request 2108 of the same project explains the timing.
  https://github.com/coreos/etcd-operator/issues/2109
duration: 30s
heal_at: 30s
cluster:
  nodes: 3
  raft:
    voters: [n1, n2, n3]
    initial_state: {leader: n1}
    snapshots: {entries: 20, keep: 5, chunk_size: 64B, in_flight: 64B, compression: 0}
    healing: {thresholds: {lag: 2s}}
network: {latency: 1ms..3ms}
workload: {clients: 2, rate: 20/s, keys: 64, value_size: 300B}
faults:
  - {at: 1s, for: 5s, crash: n3}
  - {at: 6s, latency: {from: n1, to: n3, add: 40ms}}
  - {at: 24s, crash: n2}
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
      - thresholds: {lag: 2s}
        remediation_timeout: 2s
        disable_safeguards: [catch_up, cooldown]
      - {thresholds: {lag: 2s}}
