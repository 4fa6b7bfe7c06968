faultline: 1
name: redis-py-3034
description: A cache of profiles with the blocking pool of redis.asyncio.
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
    environment: {PYTHONPATH: /opt/services/redis-5.0.1, BLOCKING_POOL_SIZE: "4"}
expect: [safety]
