faultline: 1
name: etcd-restart-and-rebuild
description: A restart repairs a hung member. Another member cannot start without its log, and is rebuilt.
extends: ../../../../../scenarios/healing/etcd/replace-a-member.yaml
duration: 40s
# The client of the member without a log fails until the rebuild.
expect: [safety, linearizable, available: {grace: 20s}, redundancy: {within: 22s}]
cluster.server.on_exit: restart
cluster.server.healing.thresholds: {silence: 3s}
cluster.server.healing.playbook: {member_down: [restart, rebuild]}
faults:
  - {at: 2s, for: 1s, signal: {nodes: n1, name: STOP}}
  - at: 15s
    for: 1s
    procedure: {nodes: n2, do: [run: {command: rm -r etcd/member/wal}, signal: {name: KILL}]}
