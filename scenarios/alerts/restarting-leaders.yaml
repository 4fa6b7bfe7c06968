faultline: 1
name: restarting-leaders
extends: calm.yaml
description: The leader restarts about every two minutes.
faults:
  - {every: 90s..150s, between: [5m, 30m], one_of: [{crash: leader, for: 5s}]}
