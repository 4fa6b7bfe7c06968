faultline: 1
name: partition-and-heal
description: Nine replicas are partitioned twice and update shared objects on all sides. They converge to the state that results from all updates.
seed: 11
duration: 40s
cluster:
  nodes: 9
  program: crdt
  crdt: {interval: 400ms, fanout: 1, operations: 400}
network:
  transport: datagram
  latency: {exponential: {min: 1ms, mean: 8ms}}
  loss: 3%
  duplication: 2%
  reordering: 5%
  reorder_delay: {exponential: {mean: 100ms, min: 1ms}}
disks:
  sync: {exponential: {min: 500us, mean: 3ms}}
faults:
  - {at: 3s, for: 6s, partition: halves}
  - {at: 12s, for: 5s, partition: {groups: [[n1, n2, n3], [n4, n5, n6], [n7, n8, n9]]}}
expect:
  - safety
  - eventually: {converges: state, within: 8s}
  - {measure: spread_time.p50, at_most: 6s}
