faultline: 1
name: etcd-replace-a-member
description: The leader of an etcd cluster is lost for good, and the control loop replaces it with a spare.
extends: cluster.yaml
cluster.nodes: [n1, n2, n3, n4, n5, manager]
cluster.server.values.started: {request: &metrics "GET http://${node}:2379/metrics", metric: process_start_time_seconds}
cluster.server.values.syncs: {request: *metrics, metric: etcd_disk_wal_fsync_duration_seconds}
# A linearizable read shows whether the cluster serves.
cluster.server.values.read: {request: 'POST http://${node}:2379/v3/kv/range {"key":"AA=="}'}
cluster.server.healing:
  node: manager
  thresholds: {silence: 6s}
  incarnation: started
  sensors: {sync_time: {mean: syncs}, failing_callers: {failing: read}}
  actions:
    transfer_leadership:
      - http: POST http://${leader}:2379/v3/maintenance/transfer-leadership {"targetID":"${node.id}"}
    add_learner:
      - &add
        http: POST http://${leader}:2379/v3/cluster/member/add {"peerURLs":["http://${node}:2380"],"isLearner":true}
      - stop
      - wipe
      - start: {variant: joining}
    promote:
      - http: POST http://${leader}:2379/v3/cluster/member/promote {"ID":"${node.id}"}
    remove:
      - &remove
        http: POST http://${leader}:2379/v3/cluster/member/remove {"ID":"${node.id}"}
    restart: [stop: {within: 2s}, start]
    # A member without its data must join under a new ID. The loop then promotes it.
    rebuild: [*remove, stop, wipe, *add, start: {variant: joining}]
faults:
  - {at: 2s, retire: leader}
