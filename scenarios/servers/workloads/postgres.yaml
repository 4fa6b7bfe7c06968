faultline: 1
name: postgres-transactions
description: PostgreSQL clients append to lists in serializable transactions.
requires: {apt: [postgresql, python3-psycopg2]}
duration: 2s
cluster:
  nodes: 1
  program: server
  server:
    setup: initdb --no-sync --auth=trust --no-locale --wal-segsize=1 && echo 'host all all all trust' >>db/pg_hba.conf
    command: >-
      postgres -c listen_addresses=* -c unix_socket_directories= -c shared_buffers=16MB -c recovery_init_sync_method=syncfs
      -c deadlock_timeout=5ms -c log_min_messages=fatal
    environment:
      PATH: /usr/lib/postgresql/*/bin:/usr/bin:/bin
      PGDATA: /data/db
    ready: {command: pg_isready -h localhost}
    client: {builtin: postgres, options: {isolation: serializable}}
network: {latency: 500us}
workload: {type: list-append, clients: 8, rate: 500/s}
expect: [safety, strict_serializable]
