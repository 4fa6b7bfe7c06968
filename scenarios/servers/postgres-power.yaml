faultline: 1
name: postgres-power
extends: postgres-steady.yaml
description: >-
  Primary and replica lose power, which discards their unsynced writes.
faults: [{at: 3s, for: 3s, power: all}]
expect: [safety, linearizable, recovers: {within: 5s, of: writes}]
