faultline: 1
name: kv-power
extends: kv-steady.yaml
description: >-
  The primary loses power. It has a planted defect: it does not sync the snapshot that replaces its log, which ext4 would
  make up for. This scenario is expected to fail, and passes with SYNC_SNAPSHOT=1 in the environment of the servers.
faults: [{at: 4s, for: 1s, power: leader, keeps: nothing}]
expect: [safety, linearizable, recovers: {within: 2s}]
disks: {filesystem: xfs}
