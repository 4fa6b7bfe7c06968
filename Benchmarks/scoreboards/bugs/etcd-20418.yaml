name: etcd-20418
extends: ../hunts/etcd.yaml
description: A delayed response to a retried read request convinces a deposed leader that it is still the leader.
requires: {conda: {/opt/etcd-3.4.16: [etcd=3.4.16]}}
expected_verdict: {violation: linearizable}
duration: 16s
cluster.server.directory: .
cluster.server.client: {command: sh /scenario/etcd-20418.sh}
network: {latency: 1ms}
workload: {type: own, clients: 1, start: 4s, stop: 15900ms}
faults:
  - {at: 6s, for: 4500ms, latency: {from: n3, to: n1, add: 4s}}
  - {at: 6s, for: 400ms, latency: {from: n1, to: n2, add: 300ms}}
  - {at: 6400ms, for: 4100ms, latency: {from: n2, to: n1, add: 3450ms}}
  - {at: 6450ms, for: 3350ms, pause: n1}
sweep: {seeds: 1..10}
