faultline: 1
name: zookeeper
description: The leader of three ZooKeeper servers is killed.
requires: {apt: [zookeeper, python3-kazoo]}
duration: 11s
cluster:
  nodes: 3
  program: server
  server:
    setup: echo ${number} >myid
    command: >-
      java -Xmx128m -XX:TieredStopAtLevel=1 -cp /usr/share/java/slf4j-simple.jar:/usr/share/java/zookeeper.jar
      org.apache.zookeeper.server.quorum.QuorumPeerMain /data/zoo.cfg
    files:
      zoo.cfg: |
        dataDir=/data
        clientPort=2181
        tickTime=500
        initLimit=10
        syncLimit=4
        admin.enableServer=false
        ${peers|server.%number=%name:2888:3888|\n}
    leader: {from: ' LEADING$', until: ' LOOKING$'}
    ready: {line: 'Peer state changed: \w+ - broadcast'}
    client:
      get:
        command: >-
          python3 -c "from kazoo.client import *; z = KazooClient('${server}'); z.start(); z.sync('/');
          print(z.get('/${key}')[0].decode())"
        absent: NoNodeError
      put:
        command: >-
          python3 -c "from kazoo.client import *; z = KazooClient('${server}'); z.start(); z.ensure_path('/${key}');
          z.set('/${key}', b'${value}')"
workload: {type: register, rate: 3/s, keys: 2}
faults: [{at: 3s, for: 2s, crash: leader}]
expect: [safety, linearizable, recovers: {within: 5s}]
