faultline: 1
name: dqlite
description: Three dqlite servers, which write their logs with Linux AIO, all lose power.
requires: {apt: [go-dqlite, curl]}
duration: 34s
cluster:
  roles:
    first: {}
    second: {server: {after: first, environment: &join {JOIN: '--join ${first.ip}:9001'}}}
    third: {server: {after: second, environment: *join}}
  program: server
  server:
    command: exec dqlite-demo --api ${ip}:8001 --db ${ip}:9001 --dir /data $JOIN
    ready: {port: 8001}
    client:
      get: {command: 'curl -sS http://${server}:8001/${key}', ok: '^(\d+)', absent: no rows, fail: Failed to connect}
      put: {command: 'curl -sS -X PUT -d ${value} http://${server}:8001/${key}', ok: ^done, fail: Failed to connect}
network: {latency: 1ms..3ms}
workload: {type: register, clients: 2, rate: 5/s, mix: {put: 40%, get: 60%}, keys: 4}
faults: [{at: 6s, for: 2s, power: all}]
expect: [safety, linearizable, recovers: {within: 20s}]
