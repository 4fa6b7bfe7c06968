faultline: 1
name: etcd-lock
description: >-
  Clients that pause for longer than their lease hold an etcd lock at the same time as other clients. With `type:
  fenced-lock`, the run passes.
requires: {apt: [etcd-server]}
expected_verdict: {violation: one-holder-at-a-time, seeds: 1..2}
duration: 58s
cluster:
  nodes: 1
  program: server
  server:
    command: etcd --data-dir etcd --listen-client-urls http://${ip}:2379 --advertise-client-urls http://${name}:2379
    ready: {line: ready to serve client requests}
    client: {builtin: etcd}
network: {latency: 1ms..3ms}
workload: {type: lock, clients: 3, think: 100ms}
faults:
  - every: 4s
    between: [1s, 53s]
    one_of: [{pause: [c1, c2], for: 3500ms}]
expect: [safety]
