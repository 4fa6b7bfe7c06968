faultline: 1
name: redis-py-1305
description: A worker waits for jobs with BRPOPLPUSH.
requires: {apt: [redis-server]}
duration: 30s
cluster:
  program: server
  roles:
    db:
      server:
        command: redis-server --protected-mode no --appendonly yes --appendfsync always --hz 1
        ready: {port: 6379}
    app:
      server:
        after: db
        command: python3 /scenario/programs/blocking_worker.py
        health: {command: sh /scenario/programs/healthy.sh, every: 3s}
  server:
    environment: {PYTHONPATH: /opt/services/redis-3.4.1}
expect: [safety]
