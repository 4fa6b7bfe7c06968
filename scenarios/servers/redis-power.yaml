faultline: 1
name: redis-power
extends: redis-steady.yaml
description: >-
  All Redis servers lose power for a second. The master has synced every write that it has acknowledged.
faults: [{at: 4s, for: 1s, power: all}]
expect: [safety, linearizable, recovers: {within: 3s}]
