faultline: 1
name: nats-steady
description: Three NATS servers with a replicated JetStream stream, used as a key-value store, without faults.
duration: 60s
cluster:
  nodes: 3
  program: server
  server:
    command: nats-server -c nats.conf
    files:
      nats.conf: |
        server_name: ${name}
        jetstream {store_dir: /data}
        cluster {name: test, listen: "${ip}:6222", routes: ["nats://n1:6222", "nats://n2:6222", "nats://n3:6222"]}
    leader: {from: new stream leader}
    client:
      command: python3 /scenario/clients/nats.py ${number} n1 n2 n3
network:
  latency: 1ms..3ms
workload: {type: own, clients: 2, start: 10s}
expect:
  - safety
  - linearizable
  - {measure: availability, at_least: 100%}
