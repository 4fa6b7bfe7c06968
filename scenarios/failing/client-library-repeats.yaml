# Reported in https://github.com/etcd-io/etcd/issues/14890
faultline: 1
name: client-library-repeats
description: >-
  A client library retries a write that got no response, without a session that would let the servers deduplicate
  it. The write is applied twice, and a later write is lost.
expected_verdict: {violation: linearizable}
seed: 2
duration: 60s
cluster: {nodes: 5, program: raft-kv, raft: {heartbeat: 100ms, election_timeout: 1s..2s}}
workload:
  clients: 10
  rate: 100/s
  mix: {get: 40%, put: 30%, cas: 30%}
  keys: 5
  sessions: false
  timeout: 5s
  retry: {repeat: always, timeout: 1s}
  start: 3s
  stop: 58s
faults:
  - {every: 2s..5s, between: [5s, 45s], one_of: [{crash: random, for: 1s}, {crash: leader, for: 1s}]}
expect:
  - linearizable
