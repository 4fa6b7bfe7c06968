faultline: 1
name: redis-py-queue
description: A queue in Redis, which syncs each write, survives a power loss. The clients use the redis-py driver.
requires: {apt: [redis-server, python3-redis]}
duration: 4500ms
cluster:
  nodes: 1
  program: server
  server:
    command: redis-server --protected-mode no --appendonly yes --appendfsync always
    ready: {line: Ready to accept}
    client: {builtin: redis-py}
network: {latency: 1ms..3ms}
workload: {type: queue, clients: 3, think: 10ms}
faults: [{at: 1500ms, for: 200ms, power: n1}]
expect: [safety]
