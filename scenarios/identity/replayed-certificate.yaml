faultline: 1
name: replayed-certificate
description: An attacker replays the certificate of a node without its key. Peers quarantine it, and do not have the victim revoked.
duration: 40m
cluster:
  nodes: 6
  program: gossip
  gossip: {interval: 5s, fanout: 2, rumours: 20}
identity: {}
faults:
  - {at: 10m, for: 10m, impersonate: {nodes: n2, with: certificate}}
expect:
  - safety
  - {measure: wrongly_accepted, at_most: 0}
  - {measure: peer_quarantines, at_least: 5}
  - {measure: revocations, at_most: 0}
  - {measure: lockout_time, at_most: 5m}
