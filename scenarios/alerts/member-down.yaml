faultline: 1
name: member-down
extends: calm.yaml
description: The leader is down for 25 minutes.
faults:
  - {at: 5m10s, for: 25m, crash: leader}
