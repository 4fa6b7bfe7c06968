faultline: 1
name: postgres-12
description: Serializable transactions in PostgreSQL 12.3 miss each other's inserts (jepsen.io/analyses/postgresql-12.3).
requires: {apt: [python3-psycopg2], conda: {/opt/postgresql-12.3: [postgresql=12.3]}}
expected_verdict: {violation: serializable, message: G2-item, seeds: 1..10}
seed: 3
duration: 11s
cluster:
  nodes: 1
  program: server
  server:
    setup: initdb --no-sync --auth=trust --no-locale --wal-segsize=1 && echo 'host all all all trust' >>db/pg_hba.conf
    command: postgres -c listen_addresses=* -c unix_socket_directories= -c shared_buffers=16MB -c deadlock_timeout=5ms -c log_min_messages=fatal
    environment: {PATH: '/opt/postgresql-12.3/bin:/usr/bin:/bin', PGDATA: /data/db}
    ready: {command: pg_isready -h localhost}
    client: {builtin: postgres}
network: {latency: 200us..1ms}
workload: {type: list-append, clients: 16, rate: 1000/s, stop: 4s, active_keys: 3, writes_per_key: 2}
expect: [safety, serializable]
