name: zookeeper-snapshot
extends: ../hunts/zookeeper.yaml
description: The server does not sync its first snapshot, and does not start without it.
expected_verdict: {violation: process-runs, message: No snapshot found}
seed: 3
cluster.server.setup: mkdir version-2
disks: {filesystem: posix}
faults: [{at: 2s, for: 100ms, power: n1}]
sweep: {seeds: 1..10}
