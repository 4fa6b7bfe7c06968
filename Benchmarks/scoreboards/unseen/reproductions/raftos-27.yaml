name: raftos-27
extends: ../raftos.yaml
description: A partitioned follower raises its term, and then rejects a heartbeat without the request ID.
expected_verdict: {violation: process-runs, message: request_id}
duration: 7s
faults: [{at: 3s, for: 2500ms, partition: {isolate: follower}}]
