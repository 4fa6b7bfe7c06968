# conda-forge packages, in /opt/valkey: valkey-server
faultline: 1
name: valkey
description: Valkey in cluster mode, with three shards that have one replica each. A primary crashes, and its replica takes over.
duration: 22s
cluster:
  nodes: 6
  program: server
  server:
    environment: {PATH: '/opt/valkey/bin:/usr/bin:/bin'}
    command: |
      if [ ${name} = n6 ] && [ ! -e nodes.conf ]; then
        (sleep 1; valkey-cli --cluster create n1:6379 n2:6379 n3:6379 n4:6379 n5:6379 n6:6379 --cluster-replicas 1 --cluster-yes) &
      fi
      exec valkey-server --protected-mode no --cluster-enabled yes --cluster-node-timeout 2000 --repl-diskless-sync-delay 0 \
        --appendonly yes --appendfsync always
    client:
      get: {command: 'valkey-cli -c -e -h ${server} get ${key}', fail: Connection refused|CLUSTERDOWN}
      put: {command: 'valkey-cli -c -e -h ${server} set ${key} ${value}', fail: Connection refused|CLUSTERDOWN}
network: {latency: 1ms..3ms}
workload: {type: register, clients: 2, rate: 15/s, mix: {put: 50%, get: 50%}, keys: 4, start: 6s}
faults:
  - {at: 9s, for: 5s, crash: n1}
expect: [safety, linearizable, recovers: {within: 5s}]
