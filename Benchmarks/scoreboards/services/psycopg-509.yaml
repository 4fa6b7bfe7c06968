faultline: 1
name: psycopg-509
description: Queries with deadlines through psycopg's asynchronous pool.
requires: {apt: [postgresql-15]}
duration: 30s
cluster:
  program: server
  roles:
    db:
      server:
        setup: sh /scenario/programs/postgres.sh setup
        reuse_setup: true
        command: sh /scenario/programs/postgres.sh
        ready: {line: ready to accept connections}
    app:
      server:
        after: db
        command: python3 /scenario/programs/reports.py
        health: {command: sh /scenario/programs/healthy.sh, every: 3s}
  server:
    environment: {PYTHONPATH: /opt/services/psycopg-pool-3.1.6}
expect: [safety]
