name: redis-10924
extends: ../hunts/redis.yaml
description: ACL SAVE does not sync its file, so a power loss removes all users.
requires: {conda: {/opt/redis-7.2.11: [redis-server=7.2.11]}}
expected_verdict: violation
seed: 2
duration: 5s
disks: {filesystem: posix}
faults:
  - {at: 1s, run: {nodes: n1, command: redis-cli acl save}}
  - {at: 1500ms, for: 100ms, power: n1}
sweep: {seeds: 1..10}
