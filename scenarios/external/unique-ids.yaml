faultline: 1
name: external-unique-ids
description: Three Perl nodes generate IDs that must stay unique across crashes.
duration: 20s
cluster:
  nodes: 3
  program: {command: [nodes/ids.pl]}
workload: {type: unique-ids, clients: 3, rate: 100/s}
faults:
  - {at: 5s, for: 2s, crash: n0}
expect: [safety, recovers: {within: 2s}]
