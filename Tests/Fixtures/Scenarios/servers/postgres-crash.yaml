faultline: 1
name: postgres-crash
extends: ../../../../scenarios/servers/postgres-steady.yaml
description: >-
  All processes of the primary are killed. It recovers from its log, and the replica connects again.
faults: [{at: 3s, for: 3s, crash: leader}]
expect: [safety, linearizable, recovers: {within: 5s, of: writes}]
