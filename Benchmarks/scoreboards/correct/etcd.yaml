faultline: 1
name: etcd
description: Three etcd members, for hunts that should find nothing.
extends: ../../../scenarios/servers/workloads/etcd.yaml
requires: {apt: [etcd-server]}
duration: 6s
workload: {type: register, clients: 3, keys: 5, think: 200ms}
faults: []
expect: [safety, linearizable]
