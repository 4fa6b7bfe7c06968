faultline: 1
name: skew-at-expiry
description: One node's clock is set back by 40 minutes. The node rejects new SVIDs as not yet valid, and renews its own too late.
duration: 3h
cluster:
  nodes: 6
  program: gossip
  gossip: {interval: 5s, fanout: 2, rumors: 20}
identity: {}
faults:
  - {at: 10m, clock: {nodes: n2, step: -40m}}
  - {at: 90m, clock: {nodes: n2, step: 40m}}
expect:
  - safety
  - {measure: lockout_time, at_least: 30m}
  - {measure: lockout_time, at_most: 80m}
  - eventually: {converges: state, within: 3m}
