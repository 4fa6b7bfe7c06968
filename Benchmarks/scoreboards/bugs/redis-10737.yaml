name: redis-10737
extends: ../hunts/redis.yaml
description: Redis 7.0.0 renames the manifest of its log, and does not sync the directory.
requires: {conda: {/opt/redis-7.0.0: [redis-server=7.0.0]}}
expected_verdict: violation
duration: 4s
cluster.server.environment.PATH: /opt/redis-7.0.0/bin:/usr/bin:/bin
disks: {filesystem: posix}
faults:
  - {at: 1s, run: {nodes: n1, command: redis-cli bgrewriteaof}}
  - {at: 1500ms, for: 100ms, power: n1}
expect: [safety, linearizable]
sweep: {seeds: 1..10}
