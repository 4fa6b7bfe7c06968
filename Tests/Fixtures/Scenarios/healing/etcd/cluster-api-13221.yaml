faultline: 1
name: etcd-cluster-api-13221
description: A spare is lost while it joins. The loop removes it and uses the other spare.
# After https://github.com/kubernetes-sigs/cluster-api/issues/13221.
extends: ../../../../../scenarios/healing/etcd/replace-a-member.yaml
# Cluster API removes the dead member before it adds the new one.
cluster.server.healing.remove_first: true
# Two members are lost, one after the other.
expect: [safety, linearizable, available: {grace: 5s}, redundancy: {within: 22s}]
faults:
  - {at: 2s, retire: n3}
  - {when: {line: completed add_learner n4, nodes: manager}, for: 1s, retire: n4}
