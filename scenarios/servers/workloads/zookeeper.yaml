faultline: 1
name: zookeeper-set
description: Clients add to a set in ZooKeeper, whose server crashes.
requires: {apt: [zookeeper, python3-kazoo]}
duration: 7s
cluster:
  nodes: 1
  program: server
  server:
    command: >-
      java -Xmx128m -XX:TieredStopAtLevel=1 -Dzookeeper.admin.enableServer=false
      -cp /usr/share/java/slf4j-simple.jar:/usr/share/java/zookeeper.jar org.apache.zookeeper.server.ZooKeeperServerMain 2181 /data 500
    ready: {line: "Snapshot taken|RequestThrottler|PrepRequestProcessor.*started", port: 2181}
    client: {builtin: zookeeper}
network: {latency: 1ms..3ms}
workload: {type: set-full, stale_reads: forbidden, clients: 3, think: 50ms}
faults: [{at: 2s, for: 200ms, crash: n1}]
expect: [safety]
