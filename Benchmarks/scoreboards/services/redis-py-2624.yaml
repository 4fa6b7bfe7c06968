faultline: 1
name: redis-py-2624
description: A cache of profiles with redis.asyncio, whose requests have deadlines.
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
        command: python3 /scenario/programs/profiles.py
        health: {command: sh /scenario/programs/healthy.sh, every: 3s}
  server:
    environment: {PYTHONPATH: /opt/services/redis-4.5.1}
expect: [safety]
