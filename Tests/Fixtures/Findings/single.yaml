faultline: 1
name: store
description: The store of log.c or snapshot.c, compiled to ./store.
duration: 3s
cluster:
  nodes: 1
  program: server
  server:
    command: /scenario/store
    ready: {port: 80}
    client: {builtin: http}
workload: {type: register, clients: 1, keys: 5, think: 50ms, mix: {get: 50%, put: 50%}}
expect: [safety, linearizable]
