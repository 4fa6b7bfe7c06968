faultline: 1
name: redis-steady
description: A Redis master with two replicas and three sentinels, without faults.
duration: 20s
cluster:
  nodes:
    - n1
    - {name: n2, server: &replica {setup: 'echo replicaof ${n1.ip} 6379 >>redis.conf'}}
    - {name: n3, server: *replica}
    - name: s1
      server: &sentinel
        command: redis-sentinel sentinel.conf
        files:
          sentinel.conf: |
            sentinel monitor main ${n1.ip} 6379 2
            sentinel down-after-milliseconds main 2000
            sentinel failover-timeout main 5000
        # A sentinel asks the master for its replicas only every ten seconds, so it starts after them.
        setup: sleep 1
    - {name: s2, server: *sentinel}
    - {name: s3, server: *sentinel}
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
    client:
      # Each operation asks a sentinel for the master first.
      servers: [s1, s2, s3]
      get:
        command: /scenario/clients/redis.sh ${server} get ${key}
      put:
        command: /scenario/clients/redis.sh ${server} set ${key} ${value}
        ok: ^OK$
        fail: Could not connect|READONLY|LOADING
network:
  latency: 1ms..3ms
workload: {type: commands, clients: 2, rate: 6/s, mix: {put: 50%, get: 50%}, keys: 8, start: 4s, stop: 19s}
expect:
  - safety
  - linearizable
  - {measure: availability, at_least: 100%}
