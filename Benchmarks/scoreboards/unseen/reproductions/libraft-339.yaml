name: libraft-339
extends: ../libraft.yaml
description: A follower becomes a candidate while it installs a snapshot.
expected_verdict: {violation: process-runs, message: as candidate}
sweep: {}
duration: 8s
faults:
  - {at: 2s, for: 2s, crash: n2}
  - {at: 4010ms, for: 3s, disk: {nodes: n2, sync: 400ms}}
  - {at: 4600ms, for: 3s, partition: {isolate: n2}}
