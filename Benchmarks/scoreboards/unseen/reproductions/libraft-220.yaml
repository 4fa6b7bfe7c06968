name: libraft-220
extends: ../libraft.yaml
description: Figure 8 of the Raft paper. A leader commits an entry of an old term, and a later leader overwrites it.
expected_verdict: {violation: process-runs, message: libraft shut down}
sweep: {}
duration: 14s
workload.stop: 2s
faults:
  - {at: 3s, for: 2s, partition: {isolate: n1}}
  - {at: 3010ms, run: {nodes: n1, command: NODES=n1 bash /scenario/admin.sh get k1 || true}}
  - {at: 3s, when: {line: became leader}, for: 5s, partition: {isolate: leader}}
  - {at: 3800ms, run: {nodes: n3, command: NODES=n3 bash /scenario/admin.sh get k2 || true}}
  - {at: 8s, for: 4s, crash: n1}
