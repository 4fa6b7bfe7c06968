faultline: 1
name: hunt-stapled
description: The faults of hunt-crl, with receivers that need a current OCSP response from the sender.
seed: 1
duration: 40m
cluster:
  nodes: 5
  program: gossip
  gossip: {interval: 10s, fanout: 2, rumors: 10}
clocks: {drift: 0.01%, offset: 2s}
identity:
  svid_ttl: 6m
  root_ttl: 2h
  rebootstrap: true
  quarantine: 1m
  revocation: {mode: hard-fail, method: stapled, valid_for: 2m, responders: 2}
faults:
  - every: 1m..4m
    between: [1m, 24m]
    swarm: true
    one_of:
      - {revoke: {nodes: random, ban: false}, weight: 3}
      - {rotate_root: {activate_after: 1m, retire_after: 1m}, weight: 2}
      - {renew: some}
      - {entry: {nodes: random, ttl: 3m}}
      - {impersonate: {nodes: random, with: key}, for: 5m, weight: 3}
      - {impersonate: {nodes: random, with: certificate}, for: 1m}
      - {impersonate: {nodes: random, with: other_key}, for: 1m}
      - {impersonate: {nodes: random, with: foreign_authority}, for: 1m}
  - every: 1m..4m
    between: [1m, 24m]
    swarm: true
    one_of:
      - {crash: random, for: 2m, weight: 2}
      - {pause: random, for: 3m}
      - {partition: {isolate: random}, for: 4m}
      - {crash: [responder1, responder2], for: 3m, weight: 2}
      - {crash: spire1, for: 2m}
      - {restart: [spire1, spire2, spire3]}
      - {partition: {groups: [[spire1, responder1], [spire2, spire3]]}, for: 3m}
      - {partition: {groups: [[n1, n2], [spire1, spire2, spire3]]}, for: 4m}
  - {at: 8m, entry: {nodes: n5, ttl: none}}
  - {at: 17m, entry: {nodes: n5, ttl: 6m}}
expect:
  - safety
  - eventually: {converges: state, within: 10m}
