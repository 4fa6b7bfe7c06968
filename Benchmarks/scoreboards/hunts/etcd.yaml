faultline: 1
name: etcd
description: One or three etcd members with general workloads and the maintenance operations from the etcd manual.
requires: {apt: [etcd-server, etcd-client]}
duration: 16s
cluster:
  nodes: 3
  program: server
  server:
    command: >-
      etcd --name ${name} --data-dir etcd --initial-cluster ${peers|%name=http://%name:2380}
      --listen-peer-urls http://${ip}:2380 --initial-advertise-peer-urls http://${name}:2380
      --listen-client-urls http://0.0.0.0:2379 --advertise-client-urls http://${name}:2379
    environment: {PATH: '/usr/bin:/bin'}
    leader: {from: became leader, until: became follower}
    client: {builtin: etcd}
network: {latency: 1ms..3ms}
workload: {type: register, clients: 3, keys: 3, think: 150ms, start: 2s}
hunt:
  actions:
    - run: {nodes: random, command: etcdctl defrag}
    - run: {nodes: leader, command: 'etcdctl move-leader $(etcdctl member list | grep -v " ${name}," | head -1 | cut -d, -f1)'}
    - upgrade: {nodes: all}
expect: [safety, linearizable]
sweep:
  vary:
    cluster.nodes+workload+expect:
      - [3, &register {type: register, clients: 3, keys: 3, think: 150ms, start: 2s}, [safety, linearizable]]
      - [3, &watch {type: watch, clients: 3, think: 150ms, start: 2s}, [safety]]
      - [1, *register, [safety, linearizable, {recovers: {within: 4s}}]]
      - [1, {type: set-full, clients: 2, think: 150ms, start: 2s}, [safety, {recovers: {within: 4s}}]]
      - [1, *watch, [safety]]
      - [1, {type: lock, clients: 3, think: 200ms, start: 2s}, [safety]]
