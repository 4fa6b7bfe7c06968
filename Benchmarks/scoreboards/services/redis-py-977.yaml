faultline: 1
name: redis-py-977
description: Clients append orders to a list with redis-py.
requires: {apt: [redis-server]}
duration: 30s
cluster:
  program: server
  roles:
    db:
      server:
        command: redis-server --protected-mode no --appendonly yes --appendfsync always --hz 1
        ready: {port: 6379}
  server:
    environment: {PYTHONPATH: /opt/services/redis-2.10.6}
    client: {command: python3 /scenario/programs/orders.py, keep: true}
workload: {type: set-full, clients: 2, think: 500ms, timeout: 15s}
expect: [safety]
