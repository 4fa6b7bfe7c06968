faultline: 1
name: slow-network
extends: calm.yaml
description: All server messages have 100 ms of extra latency for 25 minutes.
faults:
  - {at: 5m10s, for: 25m, latency: {from: all, to: all, add: 100ms}}
