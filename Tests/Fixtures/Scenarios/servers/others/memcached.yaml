faultline: 1
name: memcached
description: memcached with four threads, which run in random order.
requires: {apt: [memcached, netcat-openbsd]}
duration: 11s
cluster:
  nodes: 1
  program: server
  server:
    command: memcached --threads 4
    threads: random
    ready: {port: 11211}
    client:
      get:
        command: printf 'get ${key}\r\nquit\r\n' | nc n1 11211
        ok: ^(\d+)$
        absent: \AEND
      put:
        command: printf 'set ${key} 0 0 8\r\n%08d\r\nquit\r\n' ${value} | nc n1 11211
        ok: ^STORED
workload: {type: register, rate: 3/s, keys: 2}
faults: [{at: 3s, for: 2s, partition: {from: c1, to: n1}}]
expect: [safety, linearizable, recovers: {within: 5s}]
