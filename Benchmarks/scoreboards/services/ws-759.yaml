faultline: 1
name: ws-759
description: A Node.js service subscribes to a WebSocket feed.
duration: 30s
cluster:
  program: server
  roles:
    feed:
      server:
        command: node /scenario/programs/prices.js feed
        ready: {port: 8000}
    app:
      server:
        after: feed
        command: node /scenario/programs/prices.js
        health: {command: sh /scenario/programs/healthy.sh, every: 3s}
  server:
    environment: {NODE_PATH: /opt/services/node/usr/share/nodejs}
expect: [safety]
