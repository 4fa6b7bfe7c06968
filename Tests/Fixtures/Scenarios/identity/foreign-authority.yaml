faultline: 1
name: foreign-authority
description: An attacker in a mesh presents a certificate with the same names from an untrusted authority. None of its messages are accepted.
duration: 4m
cluster: {nodes: 8, program: mesh}
identity: {svid_ttl: 2m, sync_interval: 5s, quarantine: 20s}
faults:
  - {at: 1m, for: 1m, impersonate: {nodes: n2, with: foreign_authority}}
  - {at: 80s, restart: spire1}
expect:
  - safety
  - {measure: wrongly_accepted, at_most: 0}
  - {measure: peer_quarantines, at_least: 1}
  - {measure: lockout_time, at_most: 20s}
  - eventually: {converges: state, within: 90s}
