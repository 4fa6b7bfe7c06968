faultline: 1
name: shared-liveness-probe
description: >-
  One member is down. The liveness probe of each etcd pod checked all endpoints, so the healthy
  members were restarted too.
  https://github.com/bitnami/charts/issues/1286
duration: 20s
heal_at: 20s
cluster:
  nodes: 3
  restart_after: 4s
  raft:
    voters: [n1, n2, n3]
    initial_state: {leader: n1}
    healing: {thresholds: {silence: 3s}}
network: {latency: 1ms..3ms}
workload: {clients: 2, rate: 20/s}
faults:
  - {at: 1s, crash: n3}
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
        disable_safeguards: [quorum, cooldown]
        policy: {command: [python3, naive.py, shared_probe], replaces: loop}
      - {thresholds: {silence: 3s}}
