faultline: 1
name: stalled-disk
extends: calm.yaml
description: A follower's disk hangs for 18 minutes.
faults: [{at: 2m10s, for: 18m, disk: {nodes: follower, stall: true}}]
