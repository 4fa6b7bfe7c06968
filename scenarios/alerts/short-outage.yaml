faultline: 1
name: short-outage
extends: calm.yaml
description: Two of three servers are down for ten seconds.
faults:
  - {at: 5m10s, for: 10s, crash: majority}
