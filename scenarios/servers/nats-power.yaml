faultline: 1
name: nats-power
extends: nats-steady.yaml
description: >-
  All NATS servers lose power. Version 2.9 has synced neither the acknowledged messages nor the stream's metadata
  files. This scenario is expected to fail.
expected_verdict: {violation: linearizable}
faults: [{at: 12s, for: 2s, power: all, keeps: nothing}]
expect: [safety, linearizable, recovers: {within: 20s}]
