faultline: 1
name: responder-down
description: A node is revoked while the only OCSP responder is down. The sweep compares the exposure of soft-fail with the cost of hard-fail.
duration: 90m
cluster:
  nodes: 6
  program: gossip
  gossip: {interval: 5s, fanout: 2, rumors: 20}
identity:
  revocation: {mode: soft-fail, method: ocsp}
faults:
  - {at: 35m, for: 20m, crash: responder1}
  - {at: 36m, revoke: {nodes: n3}}
expect:
  - safety
  - {measure: exposure_time, at_most: 1h}
  - {measure: lockout_time, at_most: 20m}
sweep:
  seeds: 1..100
  vary:
    identity.revocation.method: [crl, ocsp, stapled]
    identity.revocation.mode: [soft-fail, hard-fail]
