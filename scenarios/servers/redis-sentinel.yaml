faultline: 1
name: redis-sentinel
extends: redis-steady.yaml
description: >-
  The Redis master is cut off from its replicas and sentinels, but not from the clients. It acknowledges writes until the
  sentinels have promoted a replica, which does not have them. This scenario is expected to fail.
duration: 21s
faults: [{at: 2s, for: 5s, partition: {isolate: leader}}]
expect: [safety, linearizable]
