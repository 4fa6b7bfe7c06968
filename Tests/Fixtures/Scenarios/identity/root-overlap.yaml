faultline: 1
name: root-overlap
description: A new root starts signing only after a partition heals, so every node trusts it in time.
duration: 2h
cluster:
  nodes: 6
  program: gossip
  gossip: {interval: 5s, fanout: 2, rumors: 20}
identity: {}
faults:
  - {at: 5m, for: 20m, partition: {groups: [[n1, n2], [spire1, spire2, spire3]]}}
  - {at: 6m, rotate_root: {activate_after: 25m, retire_after: 1h}}
expect:
  - safety
  - {measure: wrongly_refused, at_most: 0}
  - eventually: {converges: state, within: 2m}
