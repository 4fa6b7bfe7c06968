name: zookeeper-2332
extends: ../hunts/zookeeper.yaml
description: The server does not start if its newest log is empty.
expected_verdict: {violation: process-runs, message: EOFException}
faults: [{when: {after: create, path: "log.*"}, for: 100ms, crash: n1}]
sweep: {seeds: 1..10}
