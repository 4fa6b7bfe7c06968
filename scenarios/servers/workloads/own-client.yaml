# Debian packages: redis-server python3-redis
faultline: 1
name: own-client
description: A client of your own runs transactions on the lists of Redis.
duration: 3s
cluster:
  nodes: 1
  program: server
  server:
    command: redis-server --protected-mode no
    client: {command: python3 /scenario/lists.py}
network: {latency: 1ms..3ms}
workload: {type: list-append, clients: 3, think: 5ms, start: 500ms}
expect: [safety, strict_serializable]
