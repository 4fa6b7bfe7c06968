# Debian packages: nats-server
faultline: 1
name: nats
description: Three NATS servers with a replicated stream.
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
    client: {ready: nats, options: {replicas: 3}}
network: {latency: 1ms..3ms}
# The first election takes up to nine seconds.
workload: {type: register, clients: 3, keys: 4, think: 300ms, start: 10s, stop: 26s}
expect: [safety, linearizable]
sweep:
  vary:
    hunt:
      - {actions: [{upgrade: {nodes: all}}]}
      - {nodes: minority}
      - {with: [damage], without: [power]}
