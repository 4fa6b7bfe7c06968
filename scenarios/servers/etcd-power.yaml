faultline: 1
name: etcd-power
extends: etcd-steady.yaml
description: >-
  All etcd members lose power, which discards their unsynced writes.
faults: [{at: 4s, for: 2s, power: all}]
expect: [safety, linearizable, recovers: {within: 6s}]
