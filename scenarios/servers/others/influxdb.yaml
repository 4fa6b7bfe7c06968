# Debian packages: influxdb curl
faultline: 1
name: influxdb
description: InfluxDB, in which each write replaces the same point, is killed and starts again.
duration: 14s
cluster:
  nodes: 1
  program: server
  server:
    command: influxd -config /dev/null & until curl -s localhost:8086/query -d 'q=create database kv'; do sleep 0.2; done; wait
    client:
      get:
        command: curl -sSf 'n1:8086/query?db=kv' -d 'q=select v from ${key}'
        ok: 'Z",(\d+)'
        absent: '"statement_id":0\}'
      put:
        command: curl -sSf 'n1:8086/write?db=kv' -d '${key} v=${value} 1'
workload: {type: commands, rate: 8/s, mix: {put: 50%, get: 50%}, keys: 4, start: 3s}
faults:
  - {at: 6s, for: 2s, crash: n1}
expect: [safety, linearizable, recovers: {within: 5s}]
