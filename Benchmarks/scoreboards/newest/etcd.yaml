faultline: 1
name: newest-etcd
description: The etcd of Debian unstable, with invariants, frequent snapshots and the maintenance operations from its manual.
requires: {conda: {/opt/etcd-sid: ['sid:etcd-server', 'sid:etcd-client']}}
duration: 10s
cluster:
  nodes: 3
  program: server
  server:
    command: >-
      etcd --name ${name} --data-dir etcd --initial-cluster ${peers|%name=http://%name:2380}
      --listen-peer-urls http://${ip}:2380 --initial-advertise-peer-urls http://${name}:2380
      --listen-client-urls http://0.0.0.0:2379 --advertise-client-urls http://${name}:2379
      --heartbeat-interval 50 --election-timeout 500
    environment:
      PATH: /opt/etcd-sid/usr/bin:/usr/bin:/bin
      ETCD_SNAPSHOT_COUNT: 100
      # With the default of 5,000 entries, no follower in such a short run would need a snapshot.
      ETCD_EXPERIMENTAL_SNAPSHOT_CATCHUP_ENTRIES: 5
      ETCD_PRE_VOTE: 'true'
    ready: {line: ready to serve client requests}
    metrics: {port: 2379}
    values:
      term: 'became \w+ at term (\d+)'
      role: 'became (\w+) at term'
      commit: {metric: etcd_server_proposals_committed_total}
    client: {builtin: etcd}
network: {latency: 1ms..3ms}
workload: {type: register, clients: 3, keys: 3, think: 150ms}
hunt:
  actions:
    - run: {nodes: random, command: etcdctl defrag}
    - run: {nodes: leader, command: 'etcdctl move-leader $(etcdctl member list | grep -v " ${name}," | head -1 | cut -d, -f1)'}
    - upgrade: {nodes: all}
  vary:
    cluster.server.environment.ETCD_SNAPSHOT_COUNT: 5..500
    cluster.server.environment.ETCD_PRE_VOTE: ['true', 'false']
settle: {within: 30s}
expect: [safety, linearizable, consensus]
sweep:
  vary:
    workload+expect:
      - [{type: register, clients: 3, keys: 3, think: 150ms}, [safety, linearizable, consensus]]
      - [{type: watch, clients: 3, think: 150ms}, [safety, consensus]]
      - [{type: list-append, clients: 3, think: 150ms}, [safety, strict_serializable, equal_replicas, consensus]]
