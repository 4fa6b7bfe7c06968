faultline: 1
name: member-cut-off
extends: calm.yaml
description: The leader is partitioned from the other members for 18 minutes.
faults: [{at: 2m10s, for: 18m, partition: {isolate: leader}}]
