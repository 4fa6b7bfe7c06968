faultline: 1
name: etcd-own-manager
description: A manager program crashes after it has removed a lost member, and never adds the spare.
# With --set 'faults=[{at: 2s, retire: n3}]', the manager completes the replacement.
extends: cluster.yaml
cluster.nodes:
  - n1
  - n2
  - n3
  - n4
  - n5
  - name: manager
    server: {command: python3 /scenario/manager.py, ready: {line: watching}, control_port: 7000}
faults:
  - {at: 2s, retire: n3}
  - {when: {line: removed n3}, for: 1s, crash: manager}
expected_verdict: {violation: redundancy}
