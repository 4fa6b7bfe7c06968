name: pysyncobj-201
extends: ../pysyncobj.yaml
description: After all nodes restart, the terms start again, and a node with an outdated log wins an election.
expected_verdict: {violation: linearizable}
cluster.server.environment.VERSION: 0.3.15
cluster.server.environment.SNAPSHOT_EVERY: 200
duration: 18s
faults:
  - {at: 2500ms, for: 3s, partition: {isolate: n1}}
  - {at: 9s, for: 100ms, crash: [n2, n3]}
  - {at: 9s, for: 4s, crash: n1}
  - {at: 12900ms, for: 4s, crash: leader}
