faultline: 1
name: mariadb
description: MariaDB with InnoDB loses power.
requires: {apt: [mariadb-server]}
duration: 11s
cluster:
  nodes: 1
  program: server
  server:
    setup: mariadb-install-db --defaults-file=/data/my.cnf
    command: mariadbd --defaults-file=/data/my.cnf --skip-grant-tables --init-file=/data/init.sql
    files:
      my.cnf: |
        [mariadbd]
        datadir = /data/db
        socket = /tmp/mariadb.sock
        innodb_log_file_size = 8M
      init.sql: |
        create table if not exists test.kv (k char(8) primary key, v bigint);
    ready: {line: ready for connections}
    client:
      get:
        command: mariadb -h n1 -Ne "select v from test.kv where k = '${key}'"
      put:
        command: mariadb -h n1 -e "replace into test.kv values ('${key}', ${value})"
workload: {type: register, rate: 8/s, keys: 4}
faults: [{at: 3s, for: 2s, power: all}]
expect: [safety, linearizable, recovers: {within: 5s}]
