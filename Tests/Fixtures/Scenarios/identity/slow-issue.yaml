faultline: 1
name: slow-issue
description: Background load uses most of the identity servers' CPU, so issuing an SVID takes seconds. Renewals are delayed but finish before expiry.
duration: 1h
cluster:
  nodes: 6
  program: gossip
  gossip: {interval: 5s, fanout: 2, rumors: 20}
identity: {svid_ttl: 10m, issue_time: 100ms}
faults:
  - {at: 10m, for: 30m, load: {nodes: [spire1, spire2, spire3], cpu: 95%}}
expect:
  - safety
  - {measure: wrongly_refused, at_most: 0}
  - {measure: renewal_time, at_least: 1s}
  - {measure: renewal_time, at_most: 4m}
