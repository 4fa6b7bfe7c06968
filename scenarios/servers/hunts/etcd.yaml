# Debian packages: etcd-server etcd-client
faultline: 1
name: etcd
description: Three members of etcd as registers, with the maintenance that its manual describes.
duration: 16s
cluster:
  nodes: 3
  program: server
  server:
    command: >-
      etcd --name ${name} --data-dir etcd --initial-cluster ${peers|%name=http://%name:2380}
      --listen-peer-urls http://${ip}:2380 --initial-advertise-peer-urls http://${name}:2380
      --listen-client-urls http://0.0.0.0:2379 --advertise-client-urls http://${name}:2379
    ready: {line: ready to serve client requests}
    leader: {from: became leader, until: became follower}
    client: {ready: etcd}
network: {latency: 1ms..3ms}
workload: {type: register, clients: 5, keys: 2, think: 150ms, timeout: 6s}
hunt:
  actions:
    - run: {nodes: random, command: etcdctl defrag}
    - run: {nodes: random, command: 'etcdctl compact $(etcdctl get x -w fields | sed -n ''s/"Revision" : //p'')'}
    - run: {nodes: leader, command: 'etcdctl move-leader $(etcdctl member list | grep -v " ${name}," | head -1 | cut -d, -f1)'}
    - upgrade: {nodes: all}
expect: [safety, linearizable]
