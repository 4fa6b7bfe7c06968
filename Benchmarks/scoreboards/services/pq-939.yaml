faultline: 1
name: pq-939
description: Clients insert orders with database/sql and lib/pq.
requires: {apt: [postgresql-15, golang-github-lib-pq-dev]}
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
  server:
    client: {command: /opt/services/bin/orders, keep: true}
workload: {type: set-full, clients: 2, think: 500ms, timeout: 15s}
expect: [safety]
