faultline: 1
name: restart-under-load
description: >-
  All members are overloaded. The liveness probe restarted etcd when it responded slowly, which does
  not reduce the load.
  https://github.com/kubernetes/kubernetes/issues/96886
duration: 20s
heal_at: 20s
cluster:
  nodes: 3
  restart_after: 8s
  raft:
    voters: [n1, n2, n3]
    initial_state: {leader: n1}
    healing: on
network: {latency: 1ms..3ms}
workload: {clients: 2, rate: 20/s}
faults:
  - {at: 1s, for: 15s, load: {nodes: all, cpu: 90%, of: host}}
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
      - playbook: {cpu_starved: [restart]}
        disable_safeguards: [common_cause, quorum, cooldown]
        policy: {command: [python3, naive.py, default]}
      - on
