faultline: 1
name: slow-network
extends: calm.yaml
description: Each packet takes 100 ms longer, for 18 minutes.
faults: [{at: 2m10s, for: 18m, latency: {from: all, to: all, add: 100ms}}]
