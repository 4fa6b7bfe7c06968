faultline: 1
name: libraft
description: A key-value store on the Raft library of dqlite, with snapshots, roles, membership changes and transfers.
requires: {apt: [gcc, libc6-dev, libraft-dev, libuv1-dev, python3]}
duration: 8s
cluster:
  nodes: 3
  program: server
  server:
    command: exec /opt/libraft-store ${number} ${nodes|%ip:7001| }
    environment: {NODES: '${nodes|%name}', ELECTION_MS: 400, SNAPSHOT_EVERY: 32, TRAILING: 16, PRE_VOTE: 1}
    ready: {port: 7000}
    leader: {from: became leader, until: became follower}
    client: {command: python3 -S /scenario/client.py}
network: {latency: 1ms..3ms}
workload: {type: register, clients: 4, keys: 8, think: 100ms, start: 1s, timeout: 2s, mix: {get: 45%, put: 45%, delete: 10%}}
hunt:
  actions:
    - run: {nodes: leader, command: bash /scenario/admin.sh transfer}
    - procedure:
        nodes: random
        do:
          - run: {nodes: others, retry: true, command: 'bash /scenario/admin.sh standby ${node}'}
          - wait: 500ms
          - run: {nodes: others, retry: true, command: 'bash /scenario/admin.sh voter ${node}'}
    - procedure:
        nodes: random
        do:
          - run: {nodes: others, retry: true, command: 'bash /scenario/admin.sh remove ${node}'}
          - wait: 500ms
          - run: {nodes: others, retry: true, command: 'bash /scenario/admin.sh add ${node}'}
          - run: {nodes: others, retry: true, command: 'bash /scenario/admin.sh voter ${node}'}
    - upgrade: {nodes: all}
settle: {within: 30s}
expect: [safety, linearizable]
sweep:
  vary:
    cluster.nodes: [3, 5]
