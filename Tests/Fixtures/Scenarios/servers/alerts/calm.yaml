faultline: 1
name: calm
description: Three etcd members run for 25 minutes without faults while their metrics are scraped.
requires: {apt: [etcd-server, etcd-client]}
duration: 25m
cluster:
  nodes: 3
  program: server
  server:
    command: >-
      etcd --name ${name} --data-dir etcd --metrics extensive --initial-cluster ${peers|%name=http://%name:2380}
      --listen-peer-urls http://${ip}:2380 --initial-advertise-peer-urls http://${name}:2380
      --listen-client-urls http://0.0.0.0:2379 --advertise-client-urls http://${name}:2379
    ready: {command: etcdctl endpoint health}
    leader: {from: became leader, until: became follower}
    metrics: {port: 2379, every: 30s, job: etcd}
    client: {builtin: etcd}
network: {latency: 1ms..3ms}
workload: {type: register, clients: 3, think: 1s, timeout: 5s}
telemetry: {interval: 30s}
expect: [safety, linearizable]
