faultline: 1
name: mariadb
extends: ../../../scenarios/servers/workloads/mariadb.yaml
description: One MariaDB server, checked against the guarantees of each isolation level.
requires: {apt: [mariadb-server, python3-pymysql]}
duration: 8s
cluster.server.command: mariadbd --defaults-file=/data/my.cnf --innodb-use-native-aio=0 --innodb-snapshot-isolation=$CHECK
cluster.server.environment: {CHECK: "OFF"}
workload: {type: list-append, clients: 4, think: 20ms, stop: 1500ms}
hunt:
  actions: [{stop: {nodes: n1}, for: 100ms}]
sweep:
  vary:
    cluster.server.client.options.isolation+expect:
      - [serializable, [safety, serializable]]
      - [repeatable read, [safety, {without: lost-update}]]
      - [repeatable read, [safety, {without: internal}]]
      - [read committed, [safety, read_committed]]
