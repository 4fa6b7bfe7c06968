faultline: 1
name: redis-sentinel
extends: redis-steady.yaml
description: >-
  The Redis master is partitioned from its replicas and sentinels, but not from the clients. It acknowledges writes
  until the sentinels have promoted a replica, which does not have them. This scenario is expected to fail.
expected_verdict: {violation: linearizable}
duration: 21s
faults: [{at: 2s, for: 5s, partition: {isolate: leader}}]
expect: [safety, linearizable]
