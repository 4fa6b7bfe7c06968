# For `faultline crashes`, after build.sh. With `-c full_page_writes=off`, a torn page loses data.
faultline: 1
name: postgres
requires: {apt: [postgresql, python3-psycopg2]}
duration: 500ms
cluster:
  nodes: 1
  program: server
  server:
    setup: |
      set -e
      initdb --no-sync --auth=trust --no-locale --wal-segsize=1 >/dev/null
      postgres --single postgres >/dev/null <<'END'
      create table kv (k int primary key, v bytea)
      alter table kv alter v set storage plain
      insert into kv select generate_series(0, 3)
      END
    processes: {store: /usr/bin/python3 /scenario/engines.py postgres}
    command: exec postgres -c unix_socket_directories= -c shared_buffers=1MB -c recovery_init_sync_method=syncfs $OPTIONS
    environment:
      IP: ${ip}
      PATIENT: yes
      PATH: /usr/lib/postgresql/*/bin:/usr/bin:/bin
      PGDATA: /data/db
      OPTIONS: ""
    ready: {command: pg_isready -h localhost}
    client: {command: [/scenario/bin/client, "${number}", "${n1.ip}"]}
disks: {filesystem: posix}
workload: {type: own, clients: 1}
# The clients hardly pause, so one second has hundreds of operations.
settle: {watch: 1s}
expect: [safety, linearizable]
