faultline: 1
name: newest-zookeeper
description: An ensemble of three servers of the ZooKeeper of Debian unstable, with frequent snapshots.
requires: {apt: [zookeeper, python3-kazoo], conda: {/opt/zookeeper-sid: ['sid:libzookeeper-java']}}
duration: 10s
cluster:
  nodes: 3
  program: server
  server:
    setup: echo ${number} >myid
    command: >-
      exec java -Xmx128m -XX:TieredStopAtLevel=1 -XX:+UseSerialGC -cp $NEW/zookeeper-jute.jar:$NEW/zookeeper.jar:$LIBRARIES
      org.apache.zookeeper.server.quorum.QuorumPeerMain zoo.cfg
    environment:
      NEW: /opt/zookeeper-sid/usr/share/java
      LIBRARIES: /usr/share/java/slf4j-simple.jar:/usr/share/java/zookeeper.jar
    files:
      zoo.cfg: |
        tickTime=200
        initLimit=10
        syncLimit=5
        dataDir=/data
        clientPort=2181
        snapCount=40
        preAllocSize=64
        admin.enableServer=false
        server.1=n1:2888:3888
        server.2=n2:2888:3888
        server.3=n3:2888:3888
    leader: {from: 'Peer state changed: leading - broadcast', until: 'Peer state changed: looking'}
    ready: {line: 'Peer state changed: \w+ - broadcast'}
    client: {builtin: zookeeper}
network: {latency: 1ms..3ms}
workload: {type: set-full, clients: 3, think: 150ms}
hunt:
  actions: [upgrade: {nodes: all}]
settle: {within: 60s}
expect: [safety]
