name: consul-autopilot
extends: ../correct/consul.yaml
description: Three Consul servers that must be available with a majority, in runs that are long enough for autopilot to act.
requires: {conda: {/opt/consul: [consul=1.7.3]}}
duration: 75s
cluster.server.command: >-
  /opt/consul/bin/consul agent -server -bootstrap-expect 3 -node ${name} -data-dir /data/consul -bind ${ip} -client 0.0.0.0
  -config-file /data/consul.hcl ${others|-retry-join %ip| } -retry-interval 1s -hcl "autopilot{min_quorum=$MIN_QUORUM}"
cluster.server.environment: {MIN_QUORUM: "0"}
workload: {type: register, clients: 2, keys: 4, think: 300ms}
expect: [safety, linearizable, available: {grace: 10s}]
