faultline: 1
name: consul
description: Three Consul servers, for hunts that should find nothing.
requires: {conda: {/opt/consul: [consul]}}
duration: 10s
cluster:
  nodes: 3
  program: server
  server:
    command: >-
      /opt/consul/bin/consul agent -server -bootstrap-expect 3 -node ${name} -data-dir /data/consul -bind ${ip} -client 0.0.0.0
      -config-file /data/consul.hcl ${others|-retry-join %ip| } -retry-interval 1s
    files:
      consul.hcl: |
        disable_update_check = true
        performance { raft_multiplier = 1 }
    # Consul does not sync its node-id, and cannot start if a power loss leaves that file empty.
    ready: {line: Synced node info, after_init: sync}
    leader: {from: cluster leadership acquired, until: cluster leadership lost}
    client: {command: python3 -S /scenario/consul.py}
network: {latency: 1ms..3ms}
workload: {type: register, clients: 3, keys: 5, think: 300ms}
