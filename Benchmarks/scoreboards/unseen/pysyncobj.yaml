faultline: 1
name: pysyncobj
description: A key-value store on PySyncObj, with a journal, snapshots and the membership changes from its manual.
requires:
  apt: [python3]
  conda:
    /opt/pysyncobj-0.3.7: ['pypi:pysyncobj==0.3.7']
    /opt/pysyncobj-0.3.8: ['pypi:pysyncobj==0.3.8']
    /opt/pysyncobj-0.3.11: ['pypi:pysyncobj==0.3.11']
    /opt/pysyncobj-0.3.12: ['pypi:pysyncobj==0.3.12']
    /opt/pysyncobj-0.3.14: ['pypi:pysyncobj==0.3.14']
    /opt/pysyncobj-0.3.15: ['pypi:pysyncobj==0.3.15']
    /opt/pysyncobj-0.3.16: ['pypi:pysyncobj==0.3.16']
duration: 14s
cluster:
  nodes: 3
  program: server
  server:
    command: PYTHONPATH=/opt/pysyncobj-$VERSION exec python3 -S -u /scenario/pysyncobj_store.py ${name}
    environment: {VERSION: 0.3.16, NODES: '${nodes|%name}', SNAPSHOT_EVERY: 40, BATCH: 1, BATCH_BYTES: 256}
    ready: {port: 7000}
    leader: {from: became leader, until: became follower}
    client: {command: python3 -S /scenario/client.py}
network: {latency: 1ms..3ms}
workload: {type: register, clients: 5, keys: 8, think: 100ms, start: 2s, timeout: 2s, mix: {get: 45%, put: 45%, delete: 10%}}
hunt:
  # PySyncObj never syncs its files.
  without: [power]
  actions:
    - run: {nodes: random, command: 'NODES=${name} bash /scenario/admin.sh compact'}
    - procedure:
        nodes: random
        do:
          - run: {nodes: others, command: 'bash /scenario/admin.sh remove ${node} || true'}
          - wait: 1s
          - run: {nodes: others, retry: true, command: 'bash /scenario/admin.sh add ${node}'}
    - upgrade: {nodes: all}
expect: [safety, linearizable, eventually: {command: bash /scenario/admin.sh members, within: 30s}]
