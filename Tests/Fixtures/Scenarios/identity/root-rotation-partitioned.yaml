faultline: 1
name: root-rotation-partitioned
description: A root is rotated while a node is partitioned. The node does not trust the servers until its control loop re-attests.
duration: 90m
cluster:
  nodes: 6
  program: gossip
  gossip: {interval: 5s, fanout: 2, rumors: 20}
identity: {svid_ttl: 20m, rebootstrap: true}
faults:
  - {at: 5m, for: 25m, partition: {groups: [[n1], [spire1, spire2, spire3]]}}
  - {at: 6m, rotate_root: {activate_after: 2m, retire_after: 20m}}
expect:
  - safety
  - {measure: reattestations, at_least: 1}
  - {measure: lockout_time, at_least: 5m}
  - {measure: lockout_time, at_most: 25m}
  - eventually: {converges: state, within: 5m}
