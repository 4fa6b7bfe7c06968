faultline: 1
name: kv-crash
extends: ../../../../scenarios/servers/kv-steady.yaml
description: >-
  The primary is killed. Its writes survive in the page cache, so its bug is not triggered.
faults: [{at: 3s, for: 1s, crash: leader}]
expect: [safety, linearizable, recovers: {within: 2s}]
