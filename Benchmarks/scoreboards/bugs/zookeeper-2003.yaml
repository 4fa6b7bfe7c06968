name: zookeeper-2003
extends: ../hunts/zookeeper.yaml
description: The server does not sync the directory of a new log, and loses acknowledged writes with it.
expected_verdict: {violation: no-element-is-lost}
disks: {filesystem: posix}
faults: [{at: 2s, for: 100ms, power: n1}]
sweep: {seeds: 1..10}
