faultline: 1
name: apscheduler-1132
description: A supervised scheduler with its job store in Redis.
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
        command: python3 /scenario/programs/scheduler.py
        on_exit: restart
        health: {command: sh /scenario/programs/healthy.sh, every: 3s}
  server:
    environment: {PYTHONPATH: /opt/services/apscheduler-3.11.0}
expect: [safety]
