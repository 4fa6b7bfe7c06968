name: mariadb-read-before-sync
extends: ../../../scenarios/servers/workloads/mariadb.yaml
description: A serializable transaction in MariaDB reads a commit that is not durable yet, and that a power loss undoes.
requires: {apt: [mariadb-server, python3-pymysql]}
expected_verdict: {violation: strict_serializable, message: incompatible-order}
duration: 3s
cluster.server.setup: mariadb-install-db --defaults-file=/data/my.cnf --auth-root-authentication-method=normal
cluster.server.reuse_setup: true
workload: {type: list-append, clients: 16, max_txn_length: 1, rate: 200/s, timeout: 1s, stop: 2s}
faults:
  - {at: 500ms, for: 300ms, disk: {nodes: n1, sync: 300ms}}
  - {at: 790ms, for: 30ms, power: n1, keeps: nothing}
sweep: {seeds: 1..3}
