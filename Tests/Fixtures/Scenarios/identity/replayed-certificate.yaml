faultline: 1
name: replayed-certificate
description: An attacker replays a node's certificate without its key. Peers quarantine the attacker and do not request revocation of the victim.
duration: 40m
cluster:
  nodes: 6
  program: gossip
  gossip: {interval: 5s, fanout: 2, rumors: 20}
identity: {}
faults:
  - {at: 10m, for: 10m, impersonate: {nodes: n2, with: certificate}}
expect:
  - safety
  - {measure: wrongly_accepted, at_most: 0}
  - {measure: peer_quarantines, at_least: 5}
  - {measure: revocations, at_most: 0}
  - {measure: lockout_time, at_most: 5m}
