faultline: 1
name: shop
description: >-
  Two applications behind HAProxy keep their data in PostgreSQL. They restart one after another, the proxy reloads, and the database
  is backed up, stopped and restored.
requires: {apt: [postgresql, python3-psycopg2, haproxy]}
duration: 15s
cluster:
  program: server
  server:
    environment: {PATH: '/usr/lib/postgresql/*/bin:/usr/sbin:/usr/bin:/bin', PGDATA: /data/db, PGHOST: db, PGDATABASE: postgres}
    client: {builtin: http, servers: proxy}
  roles:
    db:
      server:
        setup: initdb --no-sync --auth=trust --no-locale --wal-segsize=1 && echo 'host all all all trust' >>db/pg_hba.conf
        command: postgres -c listen_addresses=* -c unix_socket_directories= -c shared_buffers=16MB
        ready: {command: pg_isready}
        init: psql -c 'create table items (name text primary key, price text)'
    app:
      count: 2
      server: {after: db, command: python3 /scenario/shop.py, ready: {port: 8080}, metrics: {port: 8080}, traces: true}
    proxy:
      server:
        after: app
        command: haproxy -W -f haproxy.cfg
        ready: {port: 80}
        files:
          haproxy.cfg: |
            listen shop
              mode http
              bind :80
              option redispatch 1
              timeout connect 1s
              timeout client 5s
              timeout server 5s
              ${app|server %name %name:8080|\n}
network: {latency: 1ms..3ms}
workload: {type: register, clients: 2, think: 50ms}
faults:
  - {at: 2s, upgrade: {nodes: app}}
  - {at: 4s, signal: {nodes: proxy, name: USR2}}
  - at: 6s
    procedure:
      nodes: db
      do:
        - stop: {signal: INT}
        - run: {command: tar cf backup.tar db && rm -r db && tar xf backup.tar}
        - start
expect: [safety, linearizable, recovers: {within: 2s}]
