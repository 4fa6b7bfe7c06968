name: pysyncobj-133
extends: ../pysyncobj.yaml
description: A restarted node forgets a member that was added after its last snapshot.
expected_verdict: {violation: eventually, message: counts 2 members}
cluster.server.environment.VERSION: 0.3.7
cluster.server.environment.SNAPSHOT_EVERY: 200
duration: 8s
faults:
  - {at: 3s, run: {nodes: n1, command: bash /scenario/admin.sh remove n3}}
  - {at: 3500ms, run: {nodes: n2, command: NODES=n2 bash /scenario/admin.sh compact}}
  - {at: 4s, run: {nodes: n1, command: bash /scenario/admin.sh add n3}}
  - {at: 6s, for: 500ms, crash: n2}
