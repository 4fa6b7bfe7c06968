faultline: 1
name: dramatiq-207
description: A Dramatiq worker with Redis as its broker.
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
        command: python3 /scenario/programs/dramatiq_jobs.py
        health: {command: sh /scenario/programs/healthy.sh, every: 3s}
  server:
    environment: {PYTHONPATH: /opt/services/dramatiq-1.5.0}
expect: [safety]
