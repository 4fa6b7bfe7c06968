faultline: 1
name: newest-nats
description: A replicated stream in the NATS server of Debian unstable, which syncs every write.
requires: {conda: {/opt/nats-sid: ['sid:nats-server']}}
duration: 28s
cluster:
  nodes: 3
  program: server
  server:
    command: /opt/nats-sid/usr/sbin/nats-server -c nats.conf
    files:
      nats.conf: |
        server_name: ${name}
        jetstream {store_dir: /data, sync_interval: always}
        cluster {name: test, listen: "${ip}:6222", routes: [${peers|"nats://%name:6222"}]}
    leader: {from: new stream leader}
    ready: {line: Server is ready}
    client: {builtin: nats, options: {replicas: 3}}
network: {latency: 1ms..3ms}
# The first election takes up to nine seconds.
workload: {type: register, clients: 3, keys: 12, think: 400ms, start: 10s}
hunt:
  actions: [upgrade: {nodes: all}]
settle: {within: 2m}
expect: [safety, linearizable]
