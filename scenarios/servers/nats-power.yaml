faultline: 1
name: nats-power
extends: nats-steady.yaml
description: >-
  All NATS servers lose power. Version 2.9 has synced neither the messages that it has acknowledged nor the files that describe
  the stream. This scenario is expected to fail.
faults: [{at: 12s, for: 2s, power: all, keeps: nothing}]
expect: [safety, linearizable, recovers: {within: 20s}]
