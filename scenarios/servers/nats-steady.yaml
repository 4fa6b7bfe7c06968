faultline: 1
name: nats-steady
description: Three NATS servers with a replicated JetStream stream, used as a key-value store, without faults.
requires: {apt: [nats-server, python3]}
duration: 50s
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
    ready: {command: python3 /scenario/clients/nats.py create}
    client: {command: 'python3 /scenario/clients/nats.py ${number} ${nodes|%name| }'}
network: {latency: 1ms..3ms}
workload: {type: own, clients: 2}
expect: [safety, linearizable, {measure: availability, at_least: 100%}]
