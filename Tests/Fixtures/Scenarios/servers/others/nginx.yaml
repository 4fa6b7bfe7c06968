faultline: 1
name: nginx
description: nginx with two worker processes stores files over WebDAV, is killed, and restarts.
requires: {apt: [nginx-light, curl]}
duration: 11s
cluster:
  nodes: 1
  program: server
  server:
    command: nginx -e stderr -c /data/nginx.conf
    setup: mkdir /var/lib/nginx
    files:
      nginx.conf: |
        daemon off;
        worker_processes 2;
        events {}
        http { access_log off; sendfile on; server { listen 8080; root /data; dav_methods PUT; } }
    ready: {port: 8080}
    client:
      get:
        command: curl -sSf http://n1:8080/${key}
        absent: 'error: 404'
      put:
        command: curl -sSf -X PUT http://n1:8080/${key} -d ${value}
workload: {type: register, rate: 8/s, keys: 4}
faults: [{at: 3s, for: 2s, crash: n1}]
expect: [safety, linearizable, recovers: {within: 5s}]
