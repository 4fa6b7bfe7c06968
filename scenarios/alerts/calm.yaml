# The scenarios in this directory run long enough for production alerting rules. The timeouts are etcd's defaults.
faultline: 1
name: calm
description: Three servers run for 45 minutes without faults.
duration: 45m
cluster:
  nodes: 3
  program: raft-kv
  raft: {election_timeout: 1s..2s, heartbeat: 100ms}
network: {latency: 1ms..3ms}
workload: {clients: 2, rate: 10/s, mix: {put: 50%, get: 50%}, start: 5s}
telemetry: {interval: 30s, tail: {errors: false}}
expect: [safety, linearizable]
