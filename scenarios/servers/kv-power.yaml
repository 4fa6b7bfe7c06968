faultline: 1
name: kv-power
extends: kv-steady.yaml
description: >-
  The primary loses power. It has a deliberate bug that ext4 would mask: it does not sync the snapshot that replaces
  its log. This scenario is expected to fail, and passes with SYNC_SNAPSHOT=1 in the servers' environment.
expected_verdict: {violation: linearizable}
faults: [{at: 4s, for: 1s, power: leader, keeps: nothing}]
expect: [safety, linearizable, recovers: {within: 2s}]
disks: {filesystem: xfs}
