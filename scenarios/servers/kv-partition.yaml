faultline: 1
name: kv-partition
extends: kv-steady.yaml
description: >-
  The primary is cut off from its backup, and refuses writes meanwhile.
faults: [{at: 2s, for: 2s, partition: {isolate: leader}}]
expect: [safety, linearizable, recovers: {within: 3s}]
