faultline: 1
name: rolling-reboot
description: >-
  Three servers reboot one after another. Consul's autopilot removed the first as dead, and had not
  made it a voter again when the second went down.
  https://github.com/hashicorp/consul/issues/8118
duration: 25s
heal_at: 25s
cluster:
  nodes: 3
  raft:
    voters: [n1, n2, n3]
    initial_state: {leader: n1}
    healing: {thresholds: {silence: 3s}}
network: {latency: 1ms..3ms}
workload: {clients: 2, rate: 20/s}
faults:
  - {at: 1s, rolling_restart: {nodes: [n1, n2, n3], each: 7s, between: 500ms}}
expect:
  - safety
  - linearizable
  - {available: {grace: 2s}}
sweep:
  vary:
    # No loop, the naive loop, and the default loop.
    cluster.raft.healing:
      - off
      - thresholds: {silence: 3s}
        disable_safeguards: [minimum_size]
      - {thresholds: {silence: 3s}}
