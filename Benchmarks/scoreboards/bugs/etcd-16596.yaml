name: etcd-16596
extends: ../hunts/etcd.yaml
description: After a power loss during the first write of its database, a member does not start.
expected_verdict: {violation: process-runs}
seed: 11
duration: 4s
cluster.nodes: 1
workload: {type: register, clients: 1, think: 250ms, start: 2s}
cluster.server.setup: mkdir -p -m 700 etcd etcd/member etcd/member/snap
faults: [{when: {after: write, path: '*/snap/db'}, for: 10ms, power: n1}]
sweep: {seeds: 1..20}
