faultline: 1
name: celery-8030
description: A Celery worker with a periodic task.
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
        command: python3 -m celery --workdir /scenario/programs -A celery_tasks worker --beat --concurrency 1
        health: {command: sh /scenario/programs/healthy.sh, every: 3s}
  server:
    environment: {PYTHONPATH: /opt/services/celery-5.2.7}
expect: [safety]
