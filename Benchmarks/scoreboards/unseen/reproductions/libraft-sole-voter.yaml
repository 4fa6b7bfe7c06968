name: libraft-sole-voter
extends: ../libraft-invariants.yaml
description: The last voter becomes the leader without an election, and so without a new term.
expected_verdict: {violation: one-leader-per-term}
sweep: {}
faults:
  - {at: 2s, run: {nodes: n1, command: bash /scenario/admin.sh standby n2}}
  - {at: 4s, run: {nodes: n1, command: bash /scenario/admin.sh standby n1}}
