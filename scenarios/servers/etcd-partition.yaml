faultline: 1
name: etcd-partition
extends: etcd-steady.yaml
description: >-
  The etcd leader is partitioned from the other members for five seconds. Clients still reach it.
faults: [{at: 2s, for: 5s, partition: {isolate: leader}}]
expect: [safety, linearizable, recovers: {within: 5s}]
