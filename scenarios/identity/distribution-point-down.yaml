faultline: 1
name: distribution-point-down
description: One of two distribution points is down, and then the other one. Revocation works, and nobody else is refused.
duration: 1h
cluster:
  nodes: 6
  program: gossip
  gossip: {interval: 5s, fanout: 2, rumours: 20}
identity:
  revocation: {mode: hard-fail, method: crl, responders: 2}
faults:
  - {at: 5m, for: 20m, crash: responder1}
  - {at: 10m, revoke: {nodes: n3}}
  - {at: 30m, for: 20m, crash: responder2}
  - {at: 35m, revoke: {nodes: n4}}
expect:
  - safety
  - {measure: exposure_time, at_most: 331s}
  - {measure: wrongly_refused, at_most: 0}
