faultline: 1
name: zookeeper
extends: ../../../scenarios/servers/workloads/zookeeper.yaml
description: One ZooKeeper server, on each kind of file system.
requires: {apt: [zookeeper, python3-kazoo]}
duration: 5s
workload: {type: set-full, stale_reads: forbidden, clients: 2, think: 100ms}
faults: []
sweep:
  vary:
    disks.filesystem: [ext4, xfs, posix]
