faultline: 1
name: etcd-crash
extends: etcd-steady.yaml
description: >-
  The etcd leader is killed and restarts five seconds later.
faults: [{at: 2s, for: 5s, crash: leader}]
expect: [safety, linearizable, recovers: {within: 5s}]
