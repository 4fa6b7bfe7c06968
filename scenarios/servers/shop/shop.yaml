faultline: 1
name: shop
description: An API, a queue, a worker and a database. Without faults, every order is shipped once.
requires: {apt: [postgresql, redis-server, python3-psycopg2, python3-redis]}
duration: 10s
cluster:
  program: server
  roles:
    db:
      server:
        setup: sh /scenario/create-database.sh
        command: [postgres, -h, '*', -k, /tmp, -B, 2MB]
        ready: {line: ready to accept connections}
    queue:
      server:
        command: redis-server --protected-mode no --appendonly yes --appendfsync always --hz 1
        ready: {port: 6379}
    api: {server: {command: python3 /scenario/shop.py api, after: [db, queue], ready: {port: 8000}}}
    worker: {server: {command: python3 /scenario/shop.py worker, after: [db, queue], ready: {line: waiting}}}
  server:
    environment:
      PATH: /usr/lib/postgresql/*/bin:/usr/bin:/bin
      PGDATA: /data/db
      FIXES: none
      PGDATABASE: postgres
workload: {type: http, requests: ["POST http://api:8000/orders"], clients: 1, think: 500ms, timeout: 10s}
expect:
  - safety
  - eventually: {command: psql -h db -Atc 'select count(*) from unshipped' | grep -x 0, within: 20s}
  - eventually: {command: psql -h db -Atc 'select count(*) from shipped_twice' | grep -x 0, within: 1s}
