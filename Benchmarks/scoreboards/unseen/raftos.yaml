faultline: 1
name: raftos
description: A key-value store on raftos, which uses UDP and has neither snapshots nor membership changes.
requires:
  apt: [python3]
  conda:
    /opt/python-3.7: [python=3.7]
    /opt/raftos-0.2.6: ['pypi:raftos==0.2.6', 'pypi:msgpack==1.0.5']
duration: 12s
cluster:
  nodes: 3
  program: server
  server:
    command: PYTHONPATH=/opt/raftos-0.2.6 exec /opt/python-3.7/bin/python -S -u /scenario/raftos_store.py ${ip} ${others|%ip:7001| }
    environment: {NODES: '${nodes|%name}', HEARTBEAT_MS: 100, ON_EXCEPTION: exit}
    ready: {port: 7000}
    leader: {from: became leader, until: became follower}
    client: {command: python3 -S /scenario/client.py}
network: {latency: 2ms, transport: datagram}
workload: {type: register, clients: 3, keys: 8, think: 200ms, start: 2s, timeout: 2s, mix: {get: 45%, put: 45%, delete: 10%}}
hunt:
  # raftos never syncs its files.
  without: [power]
  actions:
    - upgrade: {nodes: all}
settle: {within: 30s}
expect: [safety, linearizable]
