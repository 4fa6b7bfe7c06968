faultline: 1
name: moby-31208
description: A service waits for PostgreSQL notifications on a mostly idle connection.
requires: {apt: [postgresql-15, python3-psycopg2]}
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
        processes: {notifier: python3 /scenario/programs/query_loop.py host=127.0.0.1 "notify orders" 4}
    app:
      server:
        after: db
        command: python3 /scenario/programs/listener.py
        health: {command: sh /scenario/programs/healthy.sh, every: 3s}
expect: [safety]
