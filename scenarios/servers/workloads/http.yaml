faultline: 1
name: http-register
description: nginx serves as a WebDAV store and crashes.
requires: {apt: [nginx]}
duration: 4500ms
cluster:
  nodes: 1
  program: server
  server:
    command: nginx -e stderr -p /data -c nginx.conf
    files:
      nginx.conf: |
        daemon off;
        pid nginx.pid;
        events {}
        http {
          access_log off;
          client_body_temp_path bodies;
          proxy_temp_path bodies; fastcgi_temp_path bodies; uwsgi_temp_path bodies; scgi_temp_path bodies;
          server { listen 80; root /data; dav_methods PUT DELETE; log_not_found off; }
        }
    ready: {port: 80}
    client: {builtin: http}
network: {latency: 1ms..3ms}
workload: {type: register, keys: 3, clients: 3, think: 10ms}
faults: [{at: 1500ms, for: 200ms, crash: n1}]
expect: [safety, linearizable]
