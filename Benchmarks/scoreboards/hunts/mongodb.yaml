faultline: 1
name: mongodb
description: A MongoDB replica set with its default write concern, and with the strongest one.
requires: {apt: [python3-pymongo], conda: {/opt/mongodb-4.2.6: [mongodb=4.2.6]}}
duration: 24s
cluster:
  nodes: 3
  program: server
  server:
    environment: {PATH: '/usr/bin:/bin:/opt/mongodb-4.2.6/bin'}
    init: >-
      mongo --quiet --eval 'rs.initiate({_id: "set", settings: {electionTimeoutMillis: 1000, heartbeatIntervalMillis: 500},
      members: [{_id: 1, host: "n1"}, {_id: 2, host: "n2"}, {_id: 3, host: "n3"}]}); while (!db.isMaster().primary) sleep(200)'
    command: mongod --dbpath /data --replSet set --bind_ip_all --oplogSize 10 --wiredTigerCacheSizeGB 0.25 --quiet --setParameter diagnosticDataCollectionEnabled=false
    leader: {from: transition to PRIMARY, until: transition to SECONDARY}
    ready: {port: 27017}
    client: {builtin: mongodb, options: {write_concern: '1'}}
network: {latency: 1ms..3ms}
workload: {type: set-full, clients: 2, think: 150ms, timeout: 3s, stop: 8s}
hunt:
  actions: [{run: {nodes: leader, command: "mongo --quiet --eval 'rs.stepDown(2, 1)'"}}]
expect: [safety]
sweep:
  vary:
    cluster.server.client.options.write_concern: ['1', majority]
