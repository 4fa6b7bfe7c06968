faultline: 1
name: postgres
description: One PostgreSQL server with general workloads and the maintenance operations from its manual.
requires: {apt: [postgresql, python3-psycopg2]}
duration: 8s
cluster:
  nodes: 1
  program: server
  server:
    setup: initdb --no-sync --auth=trust --no-locale $SEGMENTS && echo 'host all all all trust' >>db/pg_hba.conf
    # According to the manual, the operator must remove a stale lock file.
    command: >-
      rm -f db/postmaster.pid;
      exec postgres -c listen_addresses=* -c unix_socket_directories= -c shared_buffers=16MB -c deadlock_timeout=5ms -c log_min_error_statement=fatal
    environment: {PATH: '/usr/lib/postgresql/15/bin:/usr/bin:/bin', PGDATA: /data/db, PGHOST: localhost, PGDATABASE: postgres, SEGMENTS: --wal-segsize=1}
    on_exit: restart
    ready: {line: ready to accept connections}
    client: {builtin: postgres}
network: {latency: 200us..1ms}
workload: {type: list-append, clients: 6, think: 10ms, stop: 1500ms}
hunt:
  with: [io_error]
  actions:
    - run: {nodes: n1, command: psql -c checkpoint}
    - run: {nodes: n1, command: psql -c vacuum}
    - stop: {nodes: n1, signal: INT}
      for: 100ms
expect: [safety, serializable]
sweep:
  vary:
    workload+expect:
      - [{type: list-append, clients: 6, think: 10ms, stop: 1500ms, writes_per_key: 2}, [safety, serializable]]
      - [{type: register, clients: 2, keys: 100, think: 10ms, stop: 1500ms}, [safety, linearizable]]
