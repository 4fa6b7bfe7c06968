faultline: 1
name: hashicorp-raft
description: A key-value store on hashicorp/raft 1.1.2. Build it with hashicorp/build.sh.
requires: {apt: [gcc, libc6-dev, golang-go, golang-github-hashicorp-raft-dev, golang-github-hashicorp-raft-boltdb-dev]}
duration: 10s
cluster:
  nodes: 3
  program: server
  server:
    command: [/scenario/bin/store, '${ip}', '${peers|%ip}']
    environment:
      SNAPSHOT_THRESHOLD: 32
      TRAILING_LOGS: 16
      SNAPSHOT_INTERVAL_MS: 1000
      BATCH_SIZE: 64
      ELECTION_TIMEOUT_MS: 500
    ready: {port: 6379}
    init: until /scenario/bin/request GET x; do sleep 0.5; done
    values:
      term: 'entering candidate state.* term=(\d+)'
      role: 'entering (leader|follower|candidate) state'
      snapshot: {log: 'snapshot complete up to.* index=(\d+)', optional: true}
      installs: {log: Installed remote snapshot, optional: true}
    client: {command: [/scenario/bin/client]}
workload: {type: register, clients: 3, keys: 20, think: 100ms, start: 500ms, mix: {get: 40%, put: 40%, delete: 20%}}
hunt:
  actions:
    - run: {nodes: leader, command: [/scenario/bin/request, TRANSFER]}
    - procedure:
        nodes: random
        do:
          - run: {nodes: others, command: [/scenario/bin/request, REMOVE, '${node.ip}']}
          - run: {nodes: others, retry: true, command: [/scenario/bin/request, ADD, '${node.ip}']}
      for: 3s
  vary:
    cluster.server.environment.SNAPSHOT_THRESHOLD: 8..128
    cluster.server.environment.TRAILING_LOGS: 2..64
    cluster.server.environment.BATCH_SIZE: 1..64
expect: [safety, linearizable, consensus]
settle: {within: 60s}
