faultline: 1
name: node-postgres-2973
description: A Node.js service with a pool of PostgreSQL connections, and a listener for its errors.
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
        command: node /scenario/programs/reports.js
        health: {command: sh /scenario/programs/healthy.sh, every: 3s}
  server:
    environment: {NODE_PATH: /opt/services/node/usr/share/nodejs, ERROR_LISTENER: "yes"}
expect: [safety]
