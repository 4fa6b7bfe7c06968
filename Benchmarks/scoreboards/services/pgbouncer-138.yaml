faultline: 1
name: pgbouncer-138
description: A service queries PostgreSQL through a local PgBouncer with TCP keepalive.
requires: {apt: [postgresql-15, pgbouncer, python3-psycopg2]}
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
        command: |
          { cat pgbouncer.ini; echo "tcp_user_timeout = $TCP_USER_TIMEOUT"; } >/tmp/pgbouncer.ini
          exec /usr/sbin/pgbouncer /tmp/pgbouncer.ini
        processes: {service: python3 /scenario/programs/query_loop.py "host=127.0.0.1 port=6432" "select 1" 1}
        files:
          pgbouncer.ini: |
            [databases]
            postgres = host=db user=postgres
            [pgbouncer]
            listen_addr = 127.0.0.1
            unix_socket_dir =
            auth_type = any
            pool_mode = transaction
            tcp_keepidle = 10
            tcp_keepintvl = 5
            tcp_keepcnt = 3
        health: {command: sh /scenario/programs/healthy.sh, every: 3s}
  server:
    environment: {TCP_USER_TIMEOUT: "0"}
expect: [safety]
