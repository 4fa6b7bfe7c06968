# X05: A register that was never written wins over a written one when the two merge.
faultline: 1
name: x05-state-follows-changes-1
description: Three replicas change registers and maps while each is alone, and some of these nobody has written; then they meet, and nothing else happens.
seed: 10
duration: 10s
cluster:
  nodes: 3
  program: crdt
  crdt: {interval: 200ms, operations: 60}
network:
  latency: {constant: 2ms}
faults:
  - {at: 1ms, for: 5s, partition: {groups: [[n1], [n2], [n3]]}}
expect:
  - safety
  - converges: {within: 4s}
