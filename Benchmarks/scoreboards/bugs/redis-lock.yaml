name: redis-lock
extends: ../hunts/redis.yaml
description: A client that pauses for longer than its key's TTL holds the lock at the same time as another client.
expected_verdict: {violation: one-holder-at-a-time}
duration: 16s
workload: {type: lock, clients: 3, think: 100ms}
faults: [{every: 3s, between: [1s, 12s], one_of: [{pause: [c1, c2], for: 2500ms}]}]
expect: [safety]
sweep: {seeds: 1..10}
