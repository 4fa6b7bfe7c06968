faultline: 1
name: nats
description: A replicated NATS JetStream stream, for hunts that should find nothing.
requires: {apt: [nats-server]}
duration: 28s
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
    ready: {port: 4222}
    client: {builtin: nats, options: {replicas: 3}}
network: {latency: 1ms..3ms}
# The first election takes up to nine seconds, and not every node logs its result.
workload: {type: register, clients: 3, keys: 5, think: 500ms, start: 10s}
# JetStream acknowledges writes before it syncs them, as scenarios/servers/nats-power.yaml shows.
hunt: {without: [power]}
