name: raftos-30
extends: ../raftos.yaml
description: After a restart of all nodes, the first uncommitted entry is from an old term, and nothing is committed.
expected_verdict: {violation: service-recovers}
cluster.server.environment.ON_EXCEPTION: log
duration: 6s
faults: [{at: 3s, for: 100ms, crash: all}]
