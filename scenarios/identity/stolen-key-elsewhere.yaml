faultline: 1
name: stolen-key-elsewhere
description: The key of one node is used from another host. The control loops have it revoked, and its owner attests again.
duration: 40m
cluster:
  nodes: 6
  program: gossip
  gossip: {interval: 5s, fanout: 2, rumours: 20}
identity:
  revocation: {mode: soft-fail, method: crl}
faults:
  - {at: 10m, for: 10m, impersonate: {nodes: n2, with: other_key}}
expect:
  - safety
  - {measure: revocations, at_least: 1}
  - {measure: revocations, at_most: 1}
  - {measure: reattestations, at_least: 1}
  - {measure: exposure_time, at_most: 35s}
  - {measure: peer_quarantines, at_least: 5}
  - converges: {within: 8m}
