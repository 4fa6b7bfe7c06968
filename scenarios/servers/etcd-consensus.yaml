faultline: 1
name: etcd-consensus
description: The terms, roles and commit indexes of three etcd members follow the rules of Raft through two elections.
requires: {apt: [etcd-server]}
duration: 12s
cluster:
  nodes: 3
  program: server
  server:
    command: >-
      etcd --name ${name} --data-dir etcd --initial-cluster ${peers|%name=http://%name:2380}
      --listen-peer-urls http://${ip}:2380 --initial-advertise-peer-urls http://${name}:2380
      --listen-client-urls http://0.0.0.0:2379 --advertise-client-urls http://${name}:2379
    ready: {line: ready to serve client requests}
    metrics: {port: 2379}
    values:
      term: 'became \w+ at term (\d+)'
      role: 'became (\w+) at term'
      commit: {metric: etcd_server_proposals_committed_total}
    client: {builtin: etcd}
workload: {type: register, clients: 3, keys: 3, think: 150ms}
faults:
  - {at: 1s, until: next_step, for: 5s, partition: {isolate: leader}}
  - {then: 0s, when: elected, for: 1s, power: event_node}
expect: [safety, linearizable, consensus]
