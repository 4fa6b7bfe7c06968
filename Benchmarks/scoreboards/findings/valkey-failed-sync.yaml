name: valkey-failed-sync
extends: ../hunts/redis.yaml
description: After a failed sync, Valkey starts from the page cache, and its log on the disk has a hole.
requires: {conda: {/opt/valkey: [valkey-server]}}
expected_verdict: {violation: linearizable}
cluster.server.environment.PATH: /opt/valkey/bin:/usr/bin:/bin
cluster.restart_after: 50ms
workload: {type: register, clients: 1, keys: 1, mix: {get: 90%, put: 10%}, think: 50ms}
faults:
  - {at: 1s, for: 2s, io_error: {nodes: n1, calls: sync, path: '*.incr.aof'}}
  - {at: 3s, for: 100ms, power: n1, keeps: nothing}
expect: [safety, linearizable]
sweep: {seeds: 1..10}
