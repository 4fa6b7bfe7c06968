faultline: 1
name: nats-power
extends: nats-steady.yaml
description: >-
  All NATS servers lose power. Version 2.9 has not yet synced the files that describe the stream, so the stream is gone with
  all acknowledged messages. This scenario is expected to fail.
faults:
  - {at: 22s, for: 2s, power: all, keeps: nothing}
expect:
  - safety
  - linearizable
  - recovers: {within: 20s}
