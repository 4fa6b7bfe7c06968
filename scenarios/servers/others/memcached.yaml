# Debian packages: memcached netcat-openbsd
faultline: 1
name: memcached
description: memcached with four threads, which run in random order.
duration: 14s
cluster:
  nodes: 1
  program: server
  server:
    command: memcached --threads 4
    threads: random
    client:
      get:
        command: printf 'get ${key}\r\nquit\r\n' | nc n1 11211
        ok: ^(\d+)$
        absent: \AEND
      put:
        command: printf 'set ${key} 0 0 8\r\n%08d\r\nquit\r\n' ${value} | nc n1 11211
        ok: ^STORED
workload: {type: commands, rate: 3/s, mix: {put: 50%, get: 50%}, keys: 2, start: 3s}
faults:
  - {at: 6s, for: 2s, partition: {from: c1, to: n1}}
expect: [safety, linearizable, recovers: {within: 5s}]
