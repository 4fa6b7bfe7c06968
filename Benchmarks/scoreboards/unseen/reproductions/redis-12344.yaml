name: redis-12344
extends: ../redis-cluster.yaml
description: A replica that missed a migration tells the new owner that the slot belongs to the old one.
expected_verdict: {violation: eventually, message: disagree}
cluster.server.environment.VERSION: 7.0.12
duration: 6s
faults:
  - {at: 2s, for: 2s, partition: {from: n2, to: n4}}
  - {at: 2100ms, run: {nodes: n2, command: sh /scenario/reproductions/move.sh 0 n1 n2}}
  - {at: 3s, run: {nodes: n1, command: sh /scenario/reproductions/move.sh 10923 n3 n1}}
