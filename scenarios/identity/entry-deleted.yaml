faultline: 1
name: entry-deleted
description: The entry of a workload is deleted and created again with a shorter lifetime. Its agent, which joined with a token, follows.
duration: 1h
cluster:
  nodes: 6
  program: gossip
  gossip: {interval: 5s, fanout: 2, rumours: 20}
identity: {attestation: join_token, cold_start: true}
faults:
  - {at: 10m, entry: {nodes: n2, ttl: none}}
  - {at: 20m, entry: {nodes: n2, ttl: 2m}}
expect:
  - safety
  - {measure: messages_refused, at_least: 150}
  - {measure: lockout_time, at_most: 31s}
  - {measure: svid_renewals, at_least: 40}
  - converges: {within: 3m}
