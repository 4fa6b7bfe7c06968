faultline: 1
name: postgres-partition
extends: ../../../../scenarios/servers/postgres-steady.yaml
description: >-
  The primary is partitioned from its synchronous replica. Writes wait until the partition heals.
faults: [{at: 2s, for: 4s, partition: {isolate: leader}}]
expect: [safety, linearizable, recovers: {within: 6s, of: writes}]
