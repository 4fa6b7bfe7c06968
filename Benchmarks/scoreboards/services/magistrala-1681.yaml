faultline: 1
name: magistrala-1681
description: A Go service publishes and consumes events through NATS.
requires: {apt: [nats-server, golang-github-nats-io-go-nats-dev]}
duration: 30s
cluster:
  program: server
  roles:
    broker:
      server:
        command: /usr/sbin/nats-server
        ready: {port: 4222}
    app:
      server:
        after: broker
        command: /opt/services/bin/events
        health: {command: sh /scenario/programs/healthy.sh, every: 3s}
expect: [safety]
