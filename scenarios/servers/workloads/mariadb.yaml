faultline: 1
name: mariadb-transactions
description: MariaDB clients append to lists in serializable transactions.
requires: {apt: [mariadb-server, python3-pymysql]}
duration: 2s
cluster:
  nodes: 1
  program: server
  server:
    setup: mkdir db
    command: mariadbd --defaults-file=/data/my.cnf
    files:
      my.cnf: |
        [mariadbd]
        datadir = /data/db
        socket = /run/mariadb.sock
        skip_grant_tables
        skip_name_resolve
        innodb_log_file_size = 4M
        innodb_buffer_pool_size = 16M
        key_buffer_size = 1M
        aria_pagecache_buffer_size = 1M
    ready: {line: ready for connections}
    client: {builtin: mariadb, options: {isolation: serializable}}
network: {latency: 500us}
workload: {type: list-append, clients: 8, rate: 500/s}
expect: [safety, strict_serializable]
