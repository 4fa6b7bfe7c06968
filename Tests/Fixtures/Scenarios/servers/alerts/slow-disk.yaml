faultline: 1
name: slow-disk
extends: calm.yaml
description: Each sync of a follower's disk takes 600 ms, for 18 minutes.
faults: [{at: 2m10s, for: 18m, disk: {nodes: follower, sync: 600ms}}]
