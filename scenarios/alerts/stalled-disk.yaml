faultline: 1
name: stalled-disk
extends: calm.yaml
description: The syncs of a follower's disk do not end for 25 minutes.
faults:
  - {at: 5m10s, for: 25m, disk: {nodes: follower, stall: true}}
