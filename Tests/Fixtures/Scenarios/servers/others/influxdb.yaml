faultline: 1
name: influxdb
description: InfluxDB, in which each write replaces the same point, is killed and restarts.
requires: {apt: [influxdb, curl]}
duration: 11s
cluster:
  nodes: 1
  program: server
  server:
    command: influxd -config /dev/null
    init: curl -sSf localhost:8086/query -d 'q=create database kv'
    ready: {port: 8086}
    client:
      get:
        command: curl -sSf 'n1:8086/query?db=kv' -d 'q=select v from ${key}'
        ok: 'Z",(\d+)'
        absent: '"statement_id":0\}'
      put:
        command: curl -sSf 'n1:8086/write?db=kv' -d '${key} v=${value} 1'
workload: {type: register, rate: 8/s, keys: 4}
faults: [{at: 3s, for: 2s, crash: n1}]
expect: [safety, linearizable, recovers: {within: 5s}]
