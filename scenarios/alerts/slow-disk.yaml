faultline: 1
name: slow-disk
extends: calm.yaml
description: Each sync of a follower's disk takes 600 ms, for 25 minutes.
faults:
  - {at: 5m10s, for: 25m, disk: {nodes: follower, sync: 600ms}}
