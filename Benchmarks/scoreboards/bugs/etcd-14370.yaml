name: etcd-14370
extends: ../hunts/etcd.yaml
description: A single member of etcd 3.4.3 acknowledges a write before it is durable.
requires: {conda: {/opt/etcd-3.4.3: [etcd=3.4.3]}}
expected_verdict: {violation: linearizable}
duration: 5s
cluster.nodes: 1
cluster.server.environment.PATH: /opt/etcd-3.4.3/bin:/usr/bin:/bin
disks: {sync: 10ms}
workload: {type: register, clients: 1, keys: 100, mix: {put: 100%}, think: 10ms, start: 1s, stop: 3s}
faults: [{every: 300ms..500ms, between: [1500ms, 3s], one_of: [{power: n1, for: 50ms}]}]
sweep: {seeds: 1..10}
