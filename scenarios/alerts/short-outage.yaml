faultline: 1
name: short-outage
extends: calm.yaml
description: Two of three servers are down for 45 seconds.
faults:
  - {at: 5m10s, for: 45s, crash: majority}
