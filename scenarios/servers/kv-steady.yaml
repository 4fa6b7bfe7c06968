faultline: 1
name: kv-steady
description: A small key-value store in Go with a primary and a backup, accessed with curl, without faults.
requires: {apt: [golang-go, curl]}
# Build the server first: go build -trimpath -o scenarios/servers/kv/kv scenarios/servers/kv/main.go
duration: 9s
cluster:
  roles:
    primary: {server: {command: /scenario/kv/kv -backup backup}}
    backup: {}
  program: server
  server:
    command: /scenario/kv/kv
    leader: {from: replicating to}
    highlight: recovered
    ready: {port: 8080}
    client:
      get:
        command: curl -sSf http://primary:8080/${key}
      put:
        command: curl -sSf http://primary:8080/${key} -d ${value}
        fail: Failed to connect
network: {latency: 1ms..3ms}
workload: {type: register, clients: 2, rate: 8/s, keys: 6, stop: 8s}
expect: [safety, linearizable, {measure: availability, at_least: 100%}]
