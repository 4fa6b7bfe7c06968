faultline: 1
name: etcd-transactions
description: Transactions on three etcd members, whose leader is partitioned and then loses power.
requires: {apt: [etcd-server]}
duration: 10s
cluster:
  nodes: 3
  program: server
  server:
    command: >-
      etcd --name ${name} --data-dir etcd --heartbeat-interval 50 --election-timeout 500
      --listen-peer-urls http://${ip}:2380 --initial-advertise-peer-urls http://${name}:2380
      --listen-client-urls http://${ip}:2379 --advertise-client-urls http://${name}:2379
      --initial-cluster ${peers|%name=http://%name:2380}
    leader: {from: became leader, until: became follower}
    ready: {line: ready to serve client requests}
    client: {builtin: etcd}
network: {latency: 1ms..3ms}
workload: {type: list-append, clients: 3, think: 20ms, writes_per_key: 64, stop: 6s}
faults:
  - {at: 1s, for: 1500ms, partition: {isolate: leader}}
  - {at: 4s, for: 500ms, power: leader}
expect: [safety, strict_serializable, equal_replicas]
