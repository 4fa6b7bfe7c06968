faultline: 1
name: d35-change-before-first-commit
description: With four nodes, two leaders remove different members and then commit with disjoint quorums.
extends: ../raft.yaml
seed: 1
duration: 5s
cluster:
  nodes: 4
  program: server
  server:
    command: [/scenario/bin/raft, '${number}', '${nodes|%ip}']
    directory: ..
    environment: {DEFECT: none}
    ready: {port: 6379}
    leader: {from: became leader, until: became follower}
    client: {command: [/scenario/bin/client]}
faults:
  - {at: 0ms, for: 650ms, clock: {nodes: [n2, n3, n4], freeze: true}}
  - {at: 1000ms, for: 800ms, partition: {isolate: n1}}
  - {at: 1010ms, for: 250ms, run: {nodes: n1, command: [/scenario/bin/admin, remove, '4']}}
  - {at: 1010ms, restart: [n3, n4]}
  - {at: 1010ms, for: 2000ms, clock: {nodes: [n3, n4], freeze: true}}
  - {at: 1000ms, when: {nodes: n2, line: became leader}, for: 600ms, partition: {from: n2, to: n3}}
  - {at: 1650ms, for: 250ms, run: {nodes: n2, command: [/scenario/bin/admin, remove, '1']}}
  - {at: 1800ms, for: 2000ms, partition: {groups: [[n1, n3], [n2, n4]]}}
