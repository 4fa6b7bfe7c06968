faultline: 1
name: galera
description: Three MariaDB servers with Galera and its default settings.
requires: {apt: [mariadb-server, galera-4, rsync, iproute2, procps, python3-pymysql]}
duration: 10s
cluster:
  roles:
    first: {server: {command: 'test -e db/grastate.dat || NEW=--wsrep-new-cluster; exec mariadbd --defaults-file=/data/my.cnf $NEW --wsrep-sync-wait=$WAIT'}}
    second: {server: {after: first}}
    third: {server: {after: second}}
  program: server
  server:
    setup: mariadb-install-db --defaults-file=/data/my.cnf --skip-test-db >/dev/null
    command: mariadbd --defaults-file=/data/my.cnf --wsrep-sync-wait=$WAIT
    environment: {WAIT: '0'}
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
    # A node that finds no primary component exits, and waits for its operator.
    on_exit: restart
    ready: {line: Synchronized with group}
    client: {builtin: mariadb}
network: {latency: 1ms..3ms}
workload: {type: register, clients: 6, keys: 1, think: 10ms, stop: 2s}
# A cluster that has lost its majority has to be bootstrapped by its operator.
hunt: {nodes: minority}
expect: [safety, linearizable]
