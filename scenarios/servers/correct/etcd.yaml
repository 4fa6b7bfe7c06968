# Debian packages: etcd-server
faultline: 1
name: etcd
description: Three members of etcd, for hunts that should find nothing.
extends: ../workloads/etcd.yaml
duration: 6s
workload: {type: register, clients: 3, keys: 5, think: 200ms}
faults: []
expect: [safety, linearizable]
