# conda-forge packages, in /opt/mongodb: mongodb pymongo
faultline: 1
name: mongodb
description: A replica set of MongoDB loses its primary. The clients write to a majority, and read linearizably.
duration: 22s
cluster:
  nodes: 3
  program: server
  server:
    folder: ..
    environment: {PATH: '/opt/mongodb/bin:/usr/bin:/bin'}
    init: python3 /scenario/clients/mongodb.py initiate
    command: mongod --dbpath /data --replSet set --bind_ip_all --wiredTigerCacheSizeGB 0.25 --quiet
    leader: {from: Transition to primary complete, until: '"oldState":"PRIMARY"'}
    ready: {port: 27017}
    client: {command: python3 /scenario/clients/mongodb.py}
network: {latency: 1ms..3ms}
workload: {type: own, clients: 2}
faults: [{at: 6s, for: 4s, crash: leader}]
expect: [safety, linearizable, recovers: {within: 10s}]
