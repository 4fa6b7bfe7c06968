# conda-forge packages, in /opt/etcd-3.4.16: etcd=3.4.16
name: etcd-20418
extends: ../hunts/etcd.yaml
description: A late answer to a repeated read request convinces a deposed leader that it still leads.
duration: 11s
cluster.server.folder: .
cluster.server.client: {command: sh /scenario/etcd-20418.sh}
network: {latency: 1ms}
workload: {type: own, clients: 1, start: 4s, stop: 10900ms}
faults:
  - {at: 6s, for: 4500ms, latency: {from: n3, to: n1, add: 4s}}
  - {at: 6s, for: 400ms, latency: {from: n1, to: n2, add: 300ms}}
  - {at: 6400ms, for: 4100ms, latency: {from: n2, to: n1, add: 3450ms}}
  - {at: 6450ms, for: 3350ms, pause: n1}
sweep: {seeds: 1..10}
