faultline: 1
name: etcd-steady
description: Three etcd members, without faults.
requires: {apt: [etcd-server]}
duration: 16s
cluster:
  nodes: 3
  program: server
  server:
    command: >-
      etcd --name ${name} --data-dir etcd
      --listen-peer-urls http://${ip}:2380 --initial-advertise-peer-urls http://${name}:2380
      --listen-client-urls http://${ip}:2379 --advertise-client-urls http://${name}:2379
      --initial-cluster ${peers|%name=http://%name:2380}
    leader: {from: became leader, until: became follower}
    ready: {line: ready to serve client requests, port: 2379}
    client: {builtin: etcd}
network: {latency: 1ms..3ms}
workload: {type: register, clients: 2, rate: 4/s, keys: 3, stop: 15s}
expect: [safety, linearizable, {measure: availability, at_least: 100%}]
