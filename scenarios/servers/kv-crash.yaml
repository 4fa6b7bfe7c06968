faultline: 1
name: kv-crash
extends: kv-steady.yaml
description: >-
  The primary is killed. Its operating system still has all that it wrote, so its defect does not show.
faults: [{at: 3s, for: 1s, crash: leader}]
expect: [safety, linearizable, recovers: {within: 2s}]
