# Debian packages: haproxy memcached netcat-openbsd
faultline: 1
name: haproxy
description: HAProxy in front of memcached is killed and starts again.
duration: 14s
cluster:
  nodes: [n1, {name: cache, server: {command: memcached}}]
  program: server
  server:
    command: haproxy -db -f haproxy.cfg
    files:
      haproxy.cfg: |
        listen cache
          bind :11211
          timeout connect 1s
          timeout client 5s
          timeout server 5s
          server cache cache:11211 check
    client:
      get:
        command: printf 'get ${key}\r\nquit\r\n' | nc n1 11211
        ok: ^(\d+)$
        absent: \AEND
      put:
        command: printf 'set ${key} 0 0 8\r\n%08d\r\nquit\r\n' ${value} | nc n1 11211
        ok: ^STORED
workload: {type: commands, rate: 8/s, mix: {put: 50%, get: 50%}, keys: 4, start: 3s}
faults:
  - {at: 6s, for: 2s, crash: n1}
expect: [safety, linearizable, recovers: {within: 5s}]
