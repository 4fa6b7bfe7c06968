faultline: 1
name: redis-steady
description: A Redis master with two replicas and three sentinels, without faults.
requires: {apt: [redis-server, redis-sentinel]}
duration: 16s
cluster:
  roles:
    main: {}
    replica:
      count: 2
      server: {after: main, setup: 'echo replicaof ${main.ip} 6379 >>redis.conf', ready: {line: 'sync: Finished with success'}}
    sentinel:
      count: 3
      server:
        # A sentinel asks the master for its replicas only every ten seconds.
        after: replica
        command: redis-sentinel sentinel.conf
        files:
          sentinel.conf: |
            sentinel monitor main ${main.ip} 6379 2
            sentinel down-after-milliseconds main 2000
            sentinel failover-timeout main 5000
        ready: {port: 26379}
  program: server
  server:
    command: redis-server redis.conf
    files:
      redis.conf: |
        protected-mode no
        appendonly yes
        appendfsync always
        repl-diskless-sync-delay 0
    leader: {from: ':M .*(Ready to accept|MASTER MODE)', until: ':S '}
    highlight: '\+odown master|\+promoted-slave|MASTER MODE|Flushing old data'
    ready: {port: 6379}
    # Each operation asks a sentinel for the master first.
    client: {builtin: redis, servers: sentinel, options: {sentinel: main}}
network: {latency: 1ms..3ms}
workload: {type: register, clients: 2, rate: 6/s, keys: 8, stop: 15s}
expect: [safety, linearizable, {measure: availability, at_least: 100%}]
