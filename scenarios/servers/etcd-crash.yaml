faultline: 1
name: etcd-crash
extends: etcd-steady.yaml
description: >-
  The leader of etcd is killed, and starts again five seconds later.
faults: [{at: 2s, for: 5s, crash: leader}]
expect: [safety, linearizable, recovers: {within: 5s}]
