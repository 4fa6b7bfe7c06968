faultline: 1
name: rabbitmq
description: The global parameters of RabbitMQ, set through its management plugin, as a key-value store.
requires: {apt: [rabbitmq-server, curl]}
duration: 12s
cluster:
  nodes: 1
  program: server
  server:
    command: /usr/lib/rabbitmq/bin/rabbitmq-server
    environment:
      RABBITMQ_MNESIA_BASE: /data/mnesia
      RABBITMQ_LOGS: '-'
      RABBITMQ_CONFIG_FILE: /data/rabbitmq.conf
      RABBITMQ_ENABLED_PLUGINS_FILE: /data/plugins
      RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS: +sbwt none +sbwtdcpu none +sbwtdio none
    files:
      rabbitmq.conf: |
        loopback_users = none
      plugins: |
        [rabbitmq_management].
    ready: {line: Server startup complete}
    client:
      get:
        command: curl -sSf -u guest:guest n1:15672/api/global-parameters/${key}
        ok: '"value":(\d+)'
        absent: 'error: 404'
      put:
        command: curl -sSf -u guest:guest -X PUT n1:15672/api/global-parameters/${key} --json '{"value":${value}}'
workload: {type: register, rate: 3/s, keys: 2}
faults: [{at: 4s, for: 2s, partition: {from: c1, to: n1}}]
expect: [safety, linearizable, recovers: {within: 5s}]
