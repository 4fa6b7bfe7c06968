faultline: 1
name: dify-40448
description: nginx forwards requests to an API.
requires: {apt: [nginx, curl]}
duration: 30s
cluster:
  program: server
  roles:
    api:
      server:
        command: /usr/sbin/nginx -e stderr -c /scenario/programs/nginx.conf
        files: {server.conf: "listen 8000; return 200;"}
        ready: {port: 8000}
    proxy:
      server:
        after: api
        command: /usr/sbin/nginx -e stderr -c /scenario/programs/nginx.conf
        health: {command: "curl -fsS -m 4 -o /dev/null http://127.0.0.1:8000/", every: 3s}
  server:
    files: {server.conf: "listen 8000; location / { proxy_pass http://api:8000; }"}
expect: [safety]
