name: pysyncobj-131
extends: ../pysyncobj.yaml
description: A follower that is removed and added again counts itself twice.
expected_verdict: {violation: eventually, message: counts 4 members}
cluster.server.environment.VERSION: 0.3.7
duration: 7s
faults:
  - {at: 3s, run: {nodes: n1, command: bash /scenario/admin.sh remove n3}}
  - {at: 4s, run: {nodes: n1, command: bash /scenario/admin.sh add n3}}
