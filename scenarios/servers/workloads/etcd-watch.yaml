faultline: 1
name: etcd-watch
extends: etcd-lock.yaml
description: In etcd 3.4.23, a watch that starts at a compacted revision misses a deletion (etcd-io/etcd#18089).
expected_verdict: {violation: no-event-is-missed, message: left the deletion, seeds: 1..2}
duration: 8s
workload: {type: watch, clients: 3, think: 20ms}
faults: []
