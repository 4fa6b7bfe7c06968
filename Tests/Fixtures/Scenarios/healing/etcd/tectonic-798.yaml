faultline: 1
name: etcd-tectonic-798
description: The manager is partitioned from two healthy members. The loop alerts and changes nothing.
# After https://github.com/coreos/tectonic-installer/issues/798.
extends: ../../../../../scenarios/healing/etcd/replace-a-member.yaml
duration: 45s
faults:
  - {at: 2s, for: 12s, partition: {from: manager, to: [n2, n3]}}
