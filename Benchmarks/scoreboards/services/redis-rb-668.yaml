faultline: 1
name: redis-rb-668
description: Clients append orders to a list with redis-rb.
requires: {apt: [redis-server, ruby, ruby-redis]}
duration: 30s
cluster:
  program: server
  roles:
    db:
      server:
        command: redis-server --protected-mode no --appendonly yes --appendfsync always --hz 1
        ready: {port: 6379}
  server:
    client: {command: ruby /scenario/programs/orders.rb, keep: true}
workload: {type: set-full, clients: 2, think: 500ms, timeout: 15s}
expect: [safety]
