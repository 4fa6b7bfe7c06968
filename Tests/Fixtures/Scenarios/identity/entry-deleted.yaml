faultline: 1
name: entry-deleted
description: A workload's registration entry is deleted and recreated with a shorter lifetime. Its agent, which used a join token, picks up the change.
duration: 1h
cluster:
  nodes: 6
  program: gossip
  gossip: {interval: 5s, fanout: 2, rumors: 20}
identity: {attestation: join_token, cold_start: true}
faults:
  - {at: 10m, entry: {nodes: n2, ttl: none}}
  - {at: 20m, entry: {nodes: n2, ttl: 2m}}
expect:
  - safety
  - {measure: messages_refused, at_least: 150}
  - {measure: lockout_time, at_most: 31s}
  - {measure: svid_renewals, at_least: 40}
  - eventually: {converges: state, within: 3m}
