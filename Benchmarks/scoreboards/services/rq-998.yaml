faultline: 1
name: rq-998
description: An RQ worker and a producer of jobs.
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
        health: {command: sh /scenario/programs/healthy.sh, every: 3s}
  server:
    environment: {PYTHONPATH: /opt/services/rq-1.7.0}
expect: [safety]
