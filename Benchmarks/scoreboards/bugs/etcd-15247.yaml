name: etcd-15247
extends: ../hunts/etcd.yaml
description: A leader whose disk has stalled revokes a lease that was renewed at the new leader.
expected_verdict: {violation: linearizable, message: read k and got nothing}
seed: 2
cluster.server.directory: .
cluster.server.client: {command: sh /scenario/etcd-15247.sh}
workload: {type: own, clients: 1, start: 3s}
faults: [{at: 4s, for: 7s, disk: {nodes: leader, stall: true}}]
sweep: {seeds: 1..10}
