faultline: 1
name: root-overlap
description: A new root signs only after a partition has ended, so that every node knows it in time.
duration: 2h
cluster:
  nodes: 6
  program: gossip
  gossip: {interval: 5s, fanout: 2, rumours: 20}
identity: {}
faults:
  - {at: 5m, for: 20m, partition: {groups: [[n1, n2], [spire1, spire2, spire3]]}}
  - {at: 6m, rotate_root: {activate_after: 25m, retire_after: 1h}}
expect:
  - safety
  - {measure: wrongly_refused, at_most: 0}
  - converges: {within: 2m}
