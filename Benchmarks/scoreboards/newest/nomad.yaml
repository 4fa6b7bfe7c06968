faultline: 1
name: newest-nomad
description: Three Nomad servers, which replicate variables with hashicorp/raft.
requires: {apt: [python3], conda: {/opt/nomad: [nomad]}}
duration: 16s
cluster:
  nodes: 3
  program: server
  server:
    command: exec /opt/nomad/bin/nomad agent -config nomad.hcl
    files:
      nomad.hcl: |
        name = "${name}"
        data_dir = "/data/nomad"
        bind_addr = "${ip}"
        disable_update_check = true
        server {
          enabled = true
          bootstrap_expect = 3
          num_schedulers = 1
          raft_snapshot_threshold = 20
          raft_snapshot_interval = "2s"
          raft_trailing_logs = 10
          server_join {
            retry_join = [${others|"%ip"}]
            retry_interval = "1s"
          }
        }
    # Nomad does not sync its node-id, and cannot start if a power loss leaves that file empty.
    ready: {line: 'entering follower state', port: 4646, after_init: sync}
    values:
      role: 'entering (\w+) state'
    client: {command: python3 -S /scenario/nomad.py}
network: {latency: 1ms..3ms}
workload: {type: register, clients: 3, keys: 5, think: 300ms, start: 5s}
settle: {within: 60s}
expect: [safety, linearizable]
