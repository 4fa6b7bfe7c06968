faultline: 1
name: stolen-key-elsewhere
description: A node's key is used from another host. The control loops request its revocation, and its owner re-attests.
duration: 40m
cluster:
  nodes: 6
  program: gossip
  gossip: {interval: 5s, fanout: 2, rumors: 20}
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
  - eventually: {converges: state, within: 8m}
