faultline: 1
name: rq-1836
description: A supervised RQ worker, which must keep listening for commands such as `shutdown`.
requires: {apt: [redis-server]}
duration: 30s
cluster:
  program: server
  roles:
    db:
      server:
        command: redis-server --protected-mode no --appendonly yes --appendfsync always --hz 1
        ready: {port: 6379}
    producer:
      server:
        after: db
        command: python3 /scenario/programs/rq_jobs.py enqueue
    app:
      server:
        after: db
        command: python3 /scenario/programs/rq_jobs.py work
        on_exit: restart
        health: {command: sh /scenario/programs/healthy.sh, every: 3s}
  server:
    environment: {PYTHONPATH: /opt/services/rq-1.16.2}
expect:
  - safety
  - eventually: {command: 'redis-cli pubsub channels | grep -q rq:pubsub', within: 2m, node: db}
