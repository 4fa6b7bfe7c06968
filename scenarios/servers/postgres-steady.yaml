faultline: 1
name: postgres-steady
description: PostgreSQL with a synchronous replica, accessed with psql, without faults.
requires: {apt: [postgresql]}
duration: 15s
cluster:
  roles:
    primary:
      server:
        setup: |
          set -e
          initdb --no-sync --auth=trust --no-locale --wal-segsize=1
          echo 'create table kv (k text primary key, v bigint)' | postgres --single postgres
          cat settings.conf >>db/postgresql.conf
          echo 'host all,replication all all trust' >>db/pg_hba.conf
    replica:
      server:
        after: primary
        setup: pg_basebackup -h primary -D db --write-recovery-conf --no-sync --checkpoint=fast
  program: server
  server:
    command: postgres
    environment:
      PATH: /usr/lib/postgresql/*/bin:/usr/bin:/bin
      PGDATA: /data/db
      PGDATABASE: postgres
    files:
      settings.conf: |
        listen_addresses = '*'
        unix_socket_directories = ''
        shared_buffers = 16MB
        synchronous_standby_names = '*'
        wal_retrieve_retry_interval = 1s
        recovery_init_sync_method = syncfs
    leader: {from: ready to accept connections}
    highlight: synchronous standby|automatic recovery
    ready: {command: pg_isready -h localhost}
    client:
      get:
        command: psql -h primary -Atc "select v from kv where k = '${key}'"
      put:
        command: psql -h primary -Atc "insert into kv values ('${key}', ${value}) on conflict (k) do update set v = ${value}"
        fail: connection to server .* failed
network: {latency: 1ms..3ms}
workload: {type: register, clients: 2, rate: 4/s, keys: 3, stop: 14s}
expect: [safety, linearizable, {measure: availability, at_least: 100%}]
