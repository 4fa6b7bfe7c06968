faultline: 1
name: restart-follower
description: A follower hangs. There is no spare, so the leader has it restarted.
duration: 25s
cluster:
  nodes: 3
  program: raft-kv
  raft:
    voters: [n1, n2, n3]
    election_timeout: 500ms..1s
    heartbeat: 150ms
    # A busy host must not look like a slow disk or a slow leader.
    healing: {thresholds: {silence: 3s, sync_time: off, slowness: off}}
network: {latency: 10ms}
workload: {clients: 1, rate: 5/s, timeout: 3s, retry: {timeout: 700ms}, start: 3s}
faults:
  - {at: 7s, pause: follower}
expect:
  - safety
  - linearizable
  - available: {grace: 5s}
  - redundancy: {within: 12s}
  - {measure: remediations, at_least: 1}
