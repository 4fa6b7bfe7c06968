faultline: 1
name: go-36026
description: A Go service polls an API over HTTP/2.
requires: {apt: [nginx, golang-golang-x-net-dev]}
duration: 30s
cluster:
  program: server
  roles:
    api:
      server:
        command: /usr/sbin/nginx -e stderr -c /scenario/programs/nginx.conf
        files: {server.conf: "listen 8000 http2; return 200;"}
        ready: {port: 8000}
    app:
      server:
        after: api
        command: /opt/services/bin/poller
        health: {command: sh /scenario/programs/healthy.sh, every: 3s}
expect: [safety]
