faultline: 1
name: nats-log
description: Clients keep logs in a NATS JetStream stream while the server crashes.
requires: {apt: [nats-server]}
duration: 5500ms
cluster:
  nodes: 1
  program: server
  server:
    command: nats-server --jetstream --store_dir /data
    ready: {port: 4222}
    client: {builtin: nats}
network: {latency: 1ms..3ms}
workload: {type: kafka, keys: 3, clients: 3, think: 20ms}
faults: [{at: 1500ms, for: 200ms, crash: n1}]
expect: [safety]
