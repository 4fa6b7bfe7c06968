faultline: 1
name: etcd-upgrade
description: A rolling upgrade of three etcd members from 3.3 to Debian's 3.4, under client load.
requires: {apt: [etcd-server, etcd-client], conda: {/opt/etcd-3.3: [etcd=3.3]}}
duration: 20s
cluster:
  nodes: 3
  program: server
  server:
    command: >-
      etcd --name ${name} --data-dir etcd --initial-cluster ${peers|%name=http://%name:2380}
      --listen-peer-urls http://${ip}:2380 --initial-advertise-peer-urls http://${name}:2380
      --listen-client-urls http://0.0.0.0:2379 --advertise-client-urls http://${name}:2379
    environment: {PATH: '/opt/etcd-3.3/bin:/usr/bin:/bin', ETCDCTL_API: 3}
    ready: {command: etcdctl endpoint health}
    highlight: etcd Version|updated the cluster version
    client:
      get: {command: 'etcdctl --endpoints ${server}:2379 get ${key} --print-value-only'}
      put: {command: 'etcdctl --endpoints ${server}:2379 put ${key} ${value}'}
  variants:
    new: {server: {environment: {PATH: '/usr/bin:/bin'}}}
network: {latency: 1ms..3ms}
workload: {type: register, clients: 2, rate: 5/s, keys: 3}
faults: [{at: 3s, for: 10s, upgrade: {nodes: all, variant: new}}]
expect: [safety, linearizable, recovers: {within: 3s}]
