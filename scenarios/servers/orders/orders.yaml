faultline: 1
name: orders
description: An HTTP API that keeps its orders in Redis. The tests of test_orders.py start their own faults.
duration: 1s
cluster:
  program: server
  roles:
    db:
      server:
        command: redis-server --protected-mode no --appendonly yes --appendfsync always --hz 1
        ready: {port: 6379}
    api:
      server: {command: python3 /scenario/api.py, after: db, ready: {port: 8000}, ports: ["8080:8000"]}
  server:
    client: {suite: {command: python3 -m pytest -q test_orders.py}}
workload: {type: suite}
expect: [safety]
