name: newest-dqlite
extends: ../../../Tests/Fixtures/Scenarios/servers/clusters/dqlite.yaml
description: The dqlite of Debian unstable, which needs the C library of that suite.
requires:
  conda:
    /opt/dqlite-sid: ['sid:go-dqlite', 'sid:libdqlite0', 'sid:libsqlite3-0', 'sid:libuv1t64', 'sid:liblz4-1', 'sid:libxxhash0', 'sid:libc6']
duration: 16s
cluster.server.command: >-
  LIBRARIES=/opt/dqlite-sid/usr/lib/x86_64-linux-gnu;
  exec $LIBRARIES/ld-linux-x86-64.so.2 --library-path $LIBRARIES /opt/dqlite-sid/usr/bin/dqlite-demo
  --api ${ip}:8001 --db ${ip}:9001 --dir /data $JOIN
faults: []
settle: {within: 90s}
expect: [safety, linearizable]
