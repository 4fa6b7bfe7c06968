faultline: 1
name: etcd-replace
description: An etcd member fails permanently, and an operator replaces it. The new cluster then loses its leader.
requires: {apt: [etcd-server, etcd-client]}
duration: 25s
cluster:
  nodes: 4
  program: server
  server:
    absent: n4
    command: >-
      etcd --name ${name} --data-dir etcd --initial-cluster ${peers|%name=http://%name:2380}
      --listen-peer-urls http://${ip}:2380 --initial-advertise-peer-urls http://${name}:2380
      --listen-client-urls http://0.0.0.0:2379 --advertise-client-urls http://${name}:2379
    ready: {command: etcdctl endpoint health}
    leader: {from: became leader, until: became follower}
    client: {builtin: etcd}
  variants:
    joining: {server: {environment: {ETCD_INITIAL_CLUSTER_STATE: existing}}}
network: {latency: 1ms..3ms}
workload: {type: register, clients: 3, think: 50ms}
faults:
  - at: 2s
    for: 12s
    procedure:
      nodes: random
      do:
        - retire
        - run: {nodes: others, retry: true, command: "etcdctl member remove $(etcdctl member list | grep ' ${node},' | cut -d, -f1)"}
        - run: {nodes: others, retry: true, command: 'etcdctl member add n4 --peer-urls http://n4:2380'}
        - start: {nodes: n4, variant: joining}
  - {at: 15s, for: 2s, crash: leader}
expect: [safety, linearizable, recovers: {within: 3s}]
