faultline: 1
name: haproxy
description: HAProxy in front of memcached is killed and restarts.
requires: {apt: [haproxy, memcached, netcat-openbsd]}
duration: 11s
cluster:
  nodes: [{name: n1, server: {after: cache}}, {name: cache, server: {command: memcached}}]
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
    ready: {port: 11211}
    client:
      get:
        command: printf 'get ${key}\r\nquit\r\n' | nc n1 11211
        ok: ^(\d+)$
        absent: \AEND
      put:
        command: printf 'set ${key} 0 0 8\r\n%08d\r\nquit\r\n' ${value} | nc n1 11211
        ok: ^STORED
workload: {type: register, rate: 8/s, keys: 4}
faults: [{at: 3s, for: 2s, crash: n1}]
expect: [safety, linearizable, recovers: {within: 5s}]
