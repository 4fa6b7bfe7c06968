# Reported in https://github.com/etcd-io/etcd/issues/741
faultline: 1
name: leader-answers-by-itself
description: >-
  A partitioned leader serves reads from its local state without confirming its leadership. Clients read stale
  values.
expected_verdict: {violation: linearizable}
seed: 1
duration: 20s
cluster: {nodes: 3, program: raft-kv, raft: {check_quorum: false, leader_stickiness: false}}
workload: {clients: 6, rate: 150/s, mix: {put: 50%, get: 50%}, reads: local, keys: 2, start: 1s, stop: 19s}
faults:
  - {at: 6s, for: 5s, partition: {isolate: leader}}
expect:
  - linearizable
