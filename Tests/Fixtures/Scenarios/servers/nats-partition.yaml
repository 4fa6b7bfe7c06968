faultline: 1
name: nats-partition
extends: ../../../../scenarios/servers/nats-steady.yaml
description: >-
  The leader of a JetStream stream is partitioned from the other servers for twelve seconds.
faults: [{at: 12s, for: 12s, partition: {isolate: leader}}]
expect: [safety, linearizable, recovers: {within: 20s}]
