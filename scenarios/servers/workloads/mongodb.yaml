faultline: 1
name: mongodb-bank
description: Clients transfer money in MongoDB transactions while the primary crashes.
requires: {conda: {/opt/mongodb: [mongodb, pymongo]}}
duration: 22s
cluster:
  nodes: 3
  program: server
  server:
    directory: ..
    environment: {PATH: '/opt/mongodb/bin:/usr/bin:/bin'}
    init: python3 /scenario/clients/mongodb.py initiate
    command: mongod --dbpath /data --replSet set --bind_ip_all --wiredTigerCacheSizeGB 0.25 --quiet
    leader: {from: Transition to primary complete, until: '"oldState":"PRIMARY"'}
    ready: {port: 27017}
    client: {builtin: mongodb}
network: {latency: 1ms..3ms}
workload: {type: bank, clients: 3, think: 100ms, timeout: 3s}
faults: [{at: 6s, for: 4s, crash: leader}]
expect: [safety]
