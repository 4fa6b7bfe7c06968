name: redis-11084
extends: ../redis-cluster.yaml
description: A primary loses a slot to a takeover and deletes its keys, but its replica keeps them.
expected_verdict: {violation: eventually, message: other data}
cluster.server.environment.VERSION: 7.0.12
duration: 6s
faults:
  - {at: 2s, for: 2s, partition: {isolate: n5}}
  - {at: 2100ms, run: {nodes: n2, command: sh /scenario/reproductions/move.sh 0 n1 n2}}
  - {at: 3s, run: {nodes: n5, command: redis-cli cluster failover takeover && redis-cli cluster bumpepoch}}
