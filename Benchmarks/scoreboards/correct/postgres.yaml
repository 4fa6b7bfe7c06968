faultline: 1
name: postgres
description: PostgreSQL with two synchronous standbys, for hunts that should find nothing.
requires: {apt: [postgresql, python3-psycopg2]}
duration: 6s
cluster:
  program: server
  roles:
    primary:
      server:
        setup: |
          set -e
          initdb --no-sync --auth=trust --no-locale --wal-segsize=1
          cat settings.conf >>db/postgresql.conf
          echo 'host all,replication all all trust' >>db/pg_hba.conf
    standby:
      count: 2
      server:
        after: primary
        setup: pg_basebackup -h primary -D db --write-recovery-conf --no-sync --checkpoint=fast
  server:
    # A power loss can leave an empty lock file. According to the manual, the operator must remove it.
    command: rm -f db/postmaster.pid; exec postgres
    environment: {PATH: '/usr/lib/postgresql/*/bin:/usr/bin:/bin', PGDATA: /data/db}
    files:
      settings.conf: |
        listen_addresses = '*'
        unix_socket_directories = ''
        shared_buffers = 16MB
        synchronous_standby_names = '2 (*)'
        wal_keep_size = 64MB
        wal_retrieve_retry_interval = 1s
        recovery_init_sync_method = syncfs
    ready: {line: ready to accept connections|started streaming}
    client: {builtin: postgres, servers: primary}
network: {latency: 1ms..3ms}
workload: {type: register, clients: 2, keys: 5, think: 200ms}
