faultline: 1
name: galera
description: Three MariaDB servers form a Galera cluster. One crashes and rejoins.
requires: {apt: [mariadb-server, galera-4, rsync, iproute2, procps]}
duration: 25s
cluster:
  roles:
    first: {server: {command: 'test -e db/grastate.dat || NEW="--wsrep-new-cluster --init-file=/data/init.sql"; exec mariadbd --defaults-file=/data/my.cnf $NEW'}}
    second: {server: {after: first}}
    third: {server: {after: second}}
  program: server
  server:
    setup: mariadb-install-db --defaults-file=/data/my.cnf --skip-test-db >/dev/null
    command: mariadbd --defaults-file=/data/my.cnf
    files:
      my.cnf: |
        [mariadbd]
        datadir = /data/db
        socket = /tmp/mariadb.sock
        innodb_log_file_size = 8M
        innodb_buffer_pool_size = 16M
        skip_grant_tables
        skip_name_resolve
        binlog_format = ROW
        innodb_autoinc_lock_mode = 2
        wsrep_on = ON
        wsrep_provider = /usr/lib/galera/libgalera_smm.so
        wsrep_provider_options = "gcache.size=8M"
        wsrep_cluster_address = gcomm://${nodes|%name}
        wsrep_node_address = ${ip}
        wsrep_sst_method = rsync
        wsrep_sync_wait = 1
      init.sql: |
        create database if not exists test;
        create table if not exists test.kv (k char(8) primary key, v bigint);
    ready: {line: Synchronized with group}
    client:
      get:
        command: mariadb -h ${server} -Ne "select v from test.kv where k = '${key}'"
      put:
        command: mariadb -h ${server} -e "replace into test.kv values ('${key}', ${value})"
        fail: Can't connect|not yet prepared|Deadlock
network: {latency: 1ms..3ms}
workload: {type: register, clients: 2, rate: 4/s, keys: 3}
faults: [{at: 4s, for: 8s, crash: third}]
expect: [safety, linearizable, recovers: {within: 15s}]
