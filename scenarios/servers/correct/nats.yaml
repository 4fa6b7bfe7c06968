# Debian packages: nats-server
faultline: 1
name: nats
description: A replicated stream of NATS JetStream, for hunts that should find nothing.
duration: 20s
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
    ready: {line: metadata leader}
    client: {ready: nats, options: {replicas: 3}}
network: {latency: 1ms..3ms}
workload: {type: register, clients: 3, keys: 5, think: 500ms}
# JetStream acknowledges writes before it syncs them, as ../nats-power.yaml shows.
hunt: {without: [power]}
