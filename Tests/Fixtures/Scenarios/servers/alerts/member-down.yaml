faultline: 1
name: member-down
extends: calm.yaml
description: The leader is down for 18 minutes.
faults: [{at: 2m10s, for: 18m, crash: leader}]
