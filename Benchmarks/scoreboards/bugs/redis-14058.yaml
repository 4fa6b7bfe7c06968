name: redis-14058
extends: ../hunts/redis.yaml
description: A power loss leaves zeros at the end of the log, and Redis does not start.
expected_verdict: {violation: process-runs, message: Bad file format}
seed: 3
duration: 4s
disks: {filesystem: posix}
faults: [{at: 1s, when: {before: sync}, for: 100ms, power: n1}]
expect: [safety, linearizable]
sweep: {seeds: 1..10}
