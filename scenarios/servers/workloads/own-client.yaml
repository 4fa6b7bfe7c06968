faultline: 1
name: own-client
description: A custom client runs transactions on Redis lists.
requires: {apt: [redis-server, python3-redis]}
duration: 2500ms
cluster:
  nodes: 1
  program: server
  server:
    command: redis-server --protected-mode no
    ready: {port: 6379}
    client: {command: python3 /scenario/lists.py}
network: {latency: 1ms..3ms}
workload: {type: list-append, clients: 3, think: 5ms}
expect: [safety, strict_serializable]
