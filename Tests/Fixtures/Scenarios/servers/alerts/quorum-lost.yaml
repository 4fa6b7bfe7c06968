faultline: 1
name: quorum-lost
extends: calm.yaml
description: Two of three members are down for ten minutes.
faults: [{at: 2m10s, for: 10m, crash: majority}]
