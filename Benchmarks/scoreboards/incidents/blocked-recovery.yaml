faultline: 1
name: blocked-recovery
description: >-
  The leader is partitioned after it has announced a recovery. Orchestrator's next leader reported a
  recent failover and refused another, although none had completed.
  https://github.com/openark/orchestrator/issues/1296
duration: 25s
heal_at: 25s
cluster:
  nodes: 7
  raft:
    voters: [n1, n2, n3, n4, n5]
    initial_state: {leader: n1}
    healing: {thresholds: {silence: 3s}}
network: {latency: 1ms..3ms}
workload: {clients: 2, rate: 20/s}
faults:
  - {at: 1s, crash: n5}
  # The spare catches up slowly, so that the leader fails in the middle of the replacement.
  - {at: 1s, for: 8s, link: {from: others, to: n6, kinds: [AppendEntries], drop: 100%}}
  - {at: 8s, partition: {isolate: n1}}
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
        policy: {command: [python3, naive.py, one_recovery]}
      - {thresholds: {silence: 3s}}
