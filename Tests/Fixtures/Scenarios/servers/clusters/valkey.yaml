faultline: 1
name: valkey
description: Valkey in cluster mode, with three shards that have one replica each. A primary crashes, and its replica takes over.
requires: {conda: {/opt/valkey: [valkey-server]}}
duration: 16s
cluster:
  nodes: 6
  program: server
  server:
    environment: {PATH: '/opt/valkey/bin:/usr/bin:/bin'}
    init: valkey-cli --cluster create ${nodes|%name:6379| } --cluster-replicas 1 --cluster-yes
    command: >-
      valkey-server --protected-mode no --cluster-enabled yes --cluster-node-timeout 2000 --repl-diskless-sync-delay 0
      --appendonly yes --appendfsync always
    ready: {port: 6379, after_init: valkey-cli cluster info | grep state:ok}
    client:
      get: {command: 'valkey-cli -c -e -h ${server} get ${key}', fail: Connection refused|CLUSTERDOWN}
      put: {command: 'valkey-cli -c -e -h ${server} set ${key} ${value}', fail: Connection refused|CLUSTERDOWN}
network: {latency: 1ms..3ms}
workload: {type: register, clients: 2, rate: 15/s, keys: 4}
faults: [{at: 3s, for: 5s, crash: n1}]
expect: [safety, linearizable, recovers: {within: 5s}]
