faultline: 1
name: redis-crash
extends: redis-steady.yaml
description: >-
  The Redis master is killed, and the sentinels promote a replica.
faults: [{at: 2s, for: 6s, crash: leader}]
expect: [safety, linearizable, recovers: {within: 3s}]
