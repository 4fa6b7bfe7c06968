name: libraft-350
extends: ../libraft.yaml
description: A follower's write completes during an election, when it knows no leader.
expected_verdict: {violation: process-runs, message: as follower without a leader}
sweep: {}
duration: 7s
faults:
  - {at: 3s, for: 1200ms, disk: {nodes: n2, stall: true}}
  - {at: 3150ms, for: 1s, partition: {from: n1, to: n2}}
  - {at: 3150ms, run: {nodes: n1, command: NODES=n1 bash /scenario/admin.sh get k1 || true}}
  - {at: 3400ms, for: 3s, crash: n1}
  - {at: 4150ms, for: 1s, latency: {from: n3, to: n2, add: 200ms}}
