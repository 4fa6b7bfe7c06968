name: etcd-11456
extends: ../hunts/etcd.yaml
description: A client that pauses for longer than its lease holds the lock at the same time as another client.
expected_verdict: {violation: one-holder-at-a-time}
seed: 4
duration: 20s
cluster.nodes: 1
workload: {type: lock, clients: 3, think: 100ms, start: 1s}
faults: [{every: 4s, between: [2s, 15s], one_of: [{pause: [c1, c2], for: 3500ms}]}]
expect: [safety]
sweep: {seeds: 1..10}
