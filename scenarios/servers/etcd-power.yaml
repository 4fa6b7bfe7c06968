faultline: 1
name: etcd-power
extends: etcd-steady.yaml
description: >-
  All members of etcd lose power, and with it writes that they have not synced.
faults: [{at: 4s, for: 2s, power: all}]
expect: [safety, linearizable, recovers: {within: 6s}]
