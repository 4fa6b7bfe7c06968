name: etcd-11651
extends: ../hunts/etcd.yaml
description: With authentication, a member of etcd 3.4.3 no longer applies writes after a restart.
requires: {conda: {/opt/etcd-3.4.3: [etcd=3.4.3]}}
expected_verdict: {violation: linearizable}
duration: 10s
cluster.server.environment.PATH: /opt/etcd-3.4.3/bin:/usr/bin:/bin
cluster.server.client.options: {user: root, password: x}
workload: {type: register, clients: 3, keys: 1, think: 200ms, start: 7s}
faults:
  - {at: 3s, run: {nodes: n1, command: 'etcdctl user add root:x && etcdctl auth enable && etcdctl --user root:x role add r && etcdctl --user root:x role grant-permission r read a'}}
  - {at: 5s, for: 500ms, crash: n2}
sweep: {seeds: 1..10}
