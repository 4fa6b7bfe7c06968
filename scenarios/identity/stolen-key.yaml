faultline: 1
name: stolen-key
description: An attacker has the SVID and the key of a node. It is accepted until the SVID is revoked and the stapled response has expired.
duration: 50m
cluster:
  nodes: 6
  program: gossip
  gossip: {interval: 5s, fanout: 2, rumors: 20}
identity:
  revocation: {mode: hard-fail, method: stapled}
faults:
  - {at: 10m, for: 25m, impersonate: {nodes: n2, with: key}}
  - {at: 12m, revoke: {nodes: n2, ban: false}}
expect:
  - safety
  - {measure: wrongly_accepted, at_least: 1}
  - {measure: exposure_time, at_most: 12m}
  - {measure: reattestations, at_least: 1}
  - {measure: wrongly_refused, at_most: 0}
  - eventually: {converges: state, within: 2m}
