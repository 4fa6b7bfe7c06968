faultline: 1
name: etcd-cluster-api-4365
description: The manager crashes after it has removed a lost member. It adds the missing voter after its restart.
# After https://github.com/kubernetes-sigs/cluster-api/issues/4365.
extends: ../../../../../scenarios/healing/etcd/replace-a-member.yaml
# Cluster API removes the dead member before it adds the new one.
cluster.server.healing.remove_first: true
faults:
  - {at: 2s, retire: n3}
  - {when: {line: completed remove n3}, for: 1s, crash: manager}
