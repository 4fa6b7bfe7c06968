faultline: 1
name: mongodb
description: A MongoDB replica set loses its primary. The clients write to a majority, and read linearizably.
requires: {conda: {/opt/mongodb: [mongodb, pymongo]}}
duration: 22s
cluster:
  nodes: 3
  program: server
  server:
    directory: ../../../../../scenarios/servers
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
