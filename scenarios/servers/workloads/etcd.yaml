# Debian packages: etcd-server
faultline: 1
name: etcd-transactions
description: Transactions on three members of etcd, whose leader is cut off and then loses power.
duration: 12s
cluster:
  nodes: 3
  program: server
  server:
    command: >-
      etcd --name ${name} --data-dir etcd --heartbeat-interval 50 --election-timeout 500
      --listen-peer-urls http://${ip}:2380 --initial-advertise-peer-urls http://${name}:2380
      --listen-client-urls http://${ip}:2379 --advertise-client-urls http://${name}:2379
      --initial-cluster n1=http://n1:2380,n2=http://n2:2380,n3=http://n3:2380
    leader: {from: became leader, until: became follower}
    client: {ready: etcd}
network: {latency: 1ms..3ms}
workload: {type: list-append, clients: 3, think: 20ms, writes_per_key: 64, start: 2s, stop: 8s}
faults:
  - {at: 3s, for: 1500ms, partition: {isolate: leader}}
  - {at: 6s, for: 500ms, power: leader}
expect: [safety, strict_serializable, equal_replicas]
