faultline: 1
name: etcd-slow-leader
description: The leader's disk becomes slow. The loop sees it in etcd's metrics and transfers the leadership.
extends: ../../../../../scenarios/healing/etcd/replace-a-member.yaml
duration: 15s
cluster.server.healing.remediations: [transfer_leadership]
faults:
  - {at: 2s, for: 10s, disk: {nodes: leader, sync: 200ms}}
expect: [safety, linearizable, available, {measure: remediations, at_least: 1}]
