faultline: 1
name: quorum-lost
extends: calm.yaml
description: Two of three servers are down for ten minutes.
faults:
  - {at: 5m10s, for: 10m, crash: majority}
