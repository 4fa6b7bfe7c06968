faultline: 1
name: renewal-storm
description: Two hundred agents renew simultaneously, and their requests time out at the leader. Backoff ends the storm, and no SVID expires.
duration: 20m
cluster:
  nodes: 200
  program: gossip
  gossip: {interval: 1m, fanout: 2, rumors: 20}
identity: {issue_time: 5ms}
faults:
  - {at: 4m, for: 10m, load: {nodes: [spire1, spire2, spire3], cpu: 90%}}
  - {at: 5m, renew: all}
expect:
  - safety
  - {measure: svid_renewals, at_least: 200}
  - {measure: renewal_time, at_least: 5s}
  - {measure: wrongly_refused, at_most: 0}
