faultline: 1
name: nats
description: Three NATS servers with a replicated stream.
requires: {apt: [nats-server]}
duration: 40s
cluster:
  nodes: 3
  program: server
  server:
    command: nats-server -c nats.conf
    files:
      nats.conf: |
        server_name: ${name}
        jetstream {store_dir: /data}
        cluster {name: test, listen: "${ip}:6222", routes: [${peers|"nats://%name:6222"}]}
    leader: {from: new stream leader}
    ready: {line: Server is ready}
    client: {builtin: nats, options: {replicas: 3}}
network: {latency: 1ms..3ms}
# The first election takes up to nine seconds.
workload: {type: register, clients: 3, keys: 4, think: 300ms, start: 10s, stop: 26s}
expect: [safety, linearizable]
sweep:
  vary:
    # Overwriting a register masks the loss of its earlier value.
    hunt+workload.keys+workload.mix:
      - [{actions: [{upgrade: {nodes: all}}]}, 4, {get: 50%, put: 25%, cas: 25%}]
      - [{nodes: minority}, 40, {get: 30%, put: 70%}]
      - [{with: [damage], without: [power]}, 40, {get: 30%, put: 70%}]
