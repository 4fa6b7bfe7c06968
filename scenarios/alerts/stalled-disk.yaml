faultline: 1
name: stalled-disk
extends: calm.yaml
description: Syncs on a follower's disk hang for 25 minutes.
faults:
  - {at: 5m10s, for: 25m, disk: {nodes: follower, stall: true}}
