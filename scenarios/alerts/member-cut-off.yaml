faultline: 1
name: member-cut-off
extends: calm.yaml
description: The leader is partitioned from the other servers for 25 minutes.
faults:
  - {at: 5m10s, for: 25m, partition: {isolate: leader}}
