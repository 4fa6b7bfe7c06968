# Debian packages: redis-server python3-redis
faultline: 1
name: own-client
description: A client of your own runs transactions on the lists of Redis.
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
