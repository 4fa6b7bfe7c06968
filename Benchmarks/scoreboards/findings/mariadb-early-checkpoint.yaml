# The race window is narrow. This seed hits it with 10.11.19-0+deb12u1; for another build, run a hunt on this file.
name: mariadb-early-checkpoint
extends: mariadb-read-before-sync.yaml
description: MariaDB writes a checkpoint before its pages are durable, and fails an assertion after a power loss.
requires: {apt: [mariadb-server, python3-pymysql]}
expected_verdict: {violation: safety, message: tail.trx_no}
seed: 596823645
duration: 4077648329ns
heal_at: 1350972182ns
cluster.server.command: mariadbd --defaults-file=/data/my.cnf --log-bin --sync-binlog=1
network: {latency: 30500ns..610us}
disks: {sync: 197500ns..790us}
workload: {type: list-append, clients: 16, max_txn_length: 1, rate: 200/s, stop: 1273323853ns, final_reads: 2577648329ns}
faults:
  - {at: 1008442502ns, for: 340ms, slow: {nodes: n1, each: 2400us}}
  - {at: 1273323853ns, for: 3500us, power: n1, keeps: nothing}
sweep: {seeds: 596823645..596823645}
