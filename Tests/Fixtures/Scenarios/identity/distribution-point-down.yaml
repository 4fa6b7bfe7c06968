faultline: 1
name: distribution-point-down
description: Two CRL distribution points go down in turn. Revocation still works, and no valid peer is rejected.
duration: 1h
cluster:
  nodes: 6
  program: gossip
  gossip: {interval: 5s, fanout: 2, rumors: 20}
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
