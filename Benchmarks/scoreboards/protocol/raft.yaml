faultline: 1
name: raft
description: A small Raft server for hunts. `DEFECT` selects one of the planted defects in bugs.yaml.
requires: {apt: [gcc, libc6-dev]}
duration: 8s
cluster:
  nodes: 3
  program: server
  server:
    command: [/scenario/bin/raft, '${number}', '${nodes|%ip}']
    environment: {DEFECT: none}
    ready: {port: 6379}
    client: {command: [/scenario/bin/client]}
network: {transport: datagram}
workload: {type: register, clients: 3, keys: 8, think: 200ms, start: 700ms, timeout: 500ms, mix: {get: 40%, put: 45%, delete: 15%}}
hunt:
  actions:
    - run: {nodes: leader, command: [/scenario/bin/admin, shrink, '${others|%number}']}
    - run: {nodes: leader, command: [/scenario/bin/admin, remove, '${number}']}
    - run: {nodes: leader, command: [/scenario/bin/admin, grow, '${nodes|%number}']}
    - run: {nodes: random, command: [/scenario/bin/admin, add, '${number}']}
  vary:
    cluster.server.environment.BATCH_SIZE: 1..8
    cluster.server.environment.SNAPSHOT_THRESHOLD: 3..100
    cluster.server.environment.PRE_VOTE: [0, 1]
    cluster.server.environment.CHECK_QUORUM: [0, 1]
expect: [safety, linearizable, consensus: {durable: [term]}]
# Simulating a stuck cluster for the default five minutes would cost as much as twenty runs.
settle: {within: 15s}
