faultline: 1
name: etcd-with-spares
description: Three etcd members and two spares, without a control loop. The other scenarios extend this one.
requires: {apt: [etcd-server]}
duration: 30s
cluster:
  nodes: [n1, n2, n3, n4, n5]
  program: server
  server:
    absent: [n4, n5]
    # With its strict check, etcd does not accept a learner while a voter is down.
    command: >-
      etcd --name ${name} --data-dir etcd --initial-cluster ${peers|%name=http://%name:2380} --pre-vote
      --listen-peer-urls http://${ip}:2380 --initial-advertise-peer-urls http://${name}:2380
      --listen-client-urls http://0.0.0.0:2379 --advertise-client-urls http://${name}:2379
      --strict-reconfig-check=false
    ready: {line: ready to serve client requests, port: 2379}
    leader: {from: became leader, until: became follower}
    client: {builtin: etcd}
    values:
      leader_id: {request: &status "POST http://${node}:2379/v3/maintenance/status", field: leader}
      log_index: {request: *status, field: raftAppliedIndex}
      member_list: {request: "POST http://${node}:2379/v3/cluster/member/list", field: members}
    membership: {leader: leader_id, log_index: log_index, members: member_list, address: peerURLs, id: ID, learner: isLearner}
  variants:
    joining: {server: {environment: {ETCD_INITIAL_CLUSTER_STATE: existing}}}
network: {latency: 1ms..3ms}
workload: {type: register, clients: 3, think: 300ms, keys: 3}
expect: [safety, linearizable, available: {grace: 5s}, redundancy: {within: 15s}]
