faultline: 1
name: etcd-watch
extends: etcd-lock.yaml
description: A watch of etcd 3.4.23 that begins at a compaction misses a deletion (etcd-io/etcd#18089).
duration: 8s
workload: {type: watch, clients: 3, think: 20ms}
faults: []
