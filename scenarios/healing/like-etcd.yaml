faultline: 1
name: like-etcd
description: Three raft-kv servers that behave like etcd with pre-vote. Other scenarios extend this one.
duration: 10s
cluster:
  nodes: 3
  program: raft-kv
  raft:
    election_timeout: 1s..2s
    heartbeat: 100ms
    blocking_sync: true
    initial_state: {leader: n1}
network: {latency: 1ms..3ms}
workload: {clients: 3, rate: 20/s}
expect: [safety, linearizable]
