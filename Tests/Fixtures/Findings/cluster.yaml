faultline: 1
name: store
description: The store of proxy.c, compiled to ./store.
duration: 3s
cluster:
  nodes: 3
  program: server
  server:
    command: /scenario/store ${name} 10.0.0.1
    ready: {port: 80}
    client: {builtin: http}
workload: {type: register, clients: 3, keys: 5, think: 100ms, mix: {get: 50%, put: 50%}}
expect: [safety, linearizable]
