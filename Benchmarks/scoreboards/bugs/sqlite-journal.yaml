name: sqlite-journal
extends: ../hunts/sqlite.yaml
description: With `synchronous = full`, a power loss rolls back a commit.
expected_verdict: {violation: linearizable}
faults: [{every: 100ms..150ms, between: [50ms, 500ms], one_of: [{power: n1, for: 10ms}]}]
sweep: {seeds: 1..10}
