faultline: 1
name: kv-partition
extends: ../../../../scenarios/servers/kv-steady.yaml
description: >-
  The primary is partitioned from its backup, and rejects writes until the partition heals.
faults: [{at: 2s, for: 2s, partition: {isolate: leader}}]
expect: [safety, linearizable, recovers: {within: 3s}]
