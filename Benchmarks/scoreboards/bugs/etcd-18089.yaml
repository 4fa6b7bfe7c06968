name: etcd-18089
extends: ../hunts/etcd.yaml
description: A watch that begins at a compaction misses a deletion.
expected_verdict: {violation: no-event-is-missed, message: left the deletion}
duration: 6s
cluster.nodes: 1
workload: {type: watch, clients: 3, think: 20ms, start: 1s}
expect: [safety]
sweep: {seeds: 1..10}
