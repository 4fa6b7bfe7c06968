faultline: 1
name: external-unique-ids
description: Three nodes in Perl generate identifiers that must stay unique although nodes crash.
duration: 20s
cluster:
  nodes: 3
  program: {command: [nodes/ids.pl]}
workload: {type: unique-ids, clients: 3, rate: 100/s}
faults:
  - {at: 5s, for: 2s, crash: n0}
expect: [safety, recovers: {within: 2s}]
