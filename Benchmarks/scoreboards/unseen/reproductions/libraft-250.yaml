name: libraft-250
extends: ../libraft.yaml
description: A deposed leader rolls back a membership change, but the previous configuration has been compacted.
expected_verdict: {violation: process-runs, message: with 0 members}
sweep: {}
duration: 7s
faults:
  - {at: 4s, for: 1s, partition: {isolate: n1}}
  - {at: 4010ms, run: {nodes: n1, command: NODES=n1 bash /scenario/admin.sh standby n2 || true}}
cluster.server.environment.TRAILING: 64
