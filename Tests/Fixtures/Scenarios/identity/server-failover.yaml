faultline: 1
name: server-failover
description: The identity servers crash, pause and are partitioned in turn. The remaining servers keep issuing SVIDs.
duration: 1h
cluster:
  nodes: 6
  program: gossip
  gossip: {interval: 5s, fanout: 2, rumors: 20}
identity: {svid_ttl: 5m, root_ttl: 30m}
faults:
  - every: 1m..3m
    between: [1m, 55m]
    one_at_a_time: true
    one_of:
      - {crash: spire1, for: 2m}
      - {power: spire2, for: 2m}
      - {pause: spire3, for: 2m}
      - {partition: {groups: [[spire1], [spire2, spire3]]}, for: 2m}
      - {restart: [spire1, spire2, spire3]}
expect:
  - safety
  - {measure: wrongly_refused, at_most: 0}
  - {measure: renewal_time, at_most: 1m}
  - eventually: {converges: state, within: 2m}
