faultline: 1
name: opnsense-1787
description: HAProxy forwards requests to an API, and follows its address in DNS.
requires: {apt: [nginx, haproxy, curl]}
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
        command: /usr/sbin/haproxy -f haproxy.cfg
        files:
          haproxy.cfg: |
            global
              maxconn 100
            resolvers dns
              parse-resolv-conf
            listen web
              mode http
              bind :8000
              timeout connect 2s
              timeout client 10s
              timeout server 10s
              server api api:8000 check resolvers dns init-addr "$INIT_ADDR"
        health: {command: "curl -fsS -m 4 -o /dev/null http://127.0.0.1:8000/", every: 3s}
  server:
    environment: {INIT_ADDR: "last,libc"}
expect: [safety]
