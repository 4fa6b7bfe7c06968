faultline: 1
name: slow-network
extends: calm.yaml
description: All messages of the servers take 100 ms longer, for 25 minutes.
faults:
  - {at: 5m10s, for: 25m, latency: {from: all, to: all, add: 100ms}}
