faultline: 1
name: redis
description: One Redis server that syncs each write and has an ACL file, with the maintenance operations from its manual.
requires: {apt: [redis-server]}
duration: 8s
cluster:
  nodes: 1
  program: server
  server:
    command: redis-server /data/redis.conf
    environment: {PATH: '/usr/bin:/bin'}
    files:
      redis.conf: |
        protected-mode no
        appendonly yes
        appendfsync always
        aclfile /data/users.acl
      users.acl: user app on nopass ~* +@all
    ready: {line: Ready to accept}
    client: {builtin: redis, options: {user: app, password: any}}
network: {latency: 1ms..3ms}
workload: {type: register, clients: 2, keys: 8, think: 50ms}
hunt:
  actions:
    - run: {nodes: n1, command: redis-cli bgrewriteaof}
    - run: {nodes: n1, command: redis-cli bgsave}
    - run: {nodes: n1, command: redis-cli config rewrite}
    - run: {nodes: n1, command: redis-cli acl save}
    - {stop: {nodes: n1}, for: 100ms}
expect: [safety, linearizable, {recovers: {within: 2s}}]
sweep:
  vary:
    disks+hunt.with+workload+expect:
      - [{filesystem: ext4}, [io_error], &register {type: register, clients: 2, keys: 8, think: 50ms}, &all [safety, linearizable, {recovers: {within: 2s}}]]
      - [{filesystem: posix}, [io_error], *register, *all]
      - [{budget: unlimited}, [damage], {type: set-full, clients: 2, think: 50ms}, [safety]]
      - [{}, [io_error], {type: lock, clients: 3, think: 100ms}, [safety]]
