# Reported in https://github.com/medik8s/node-healthcheck-operator/pull/378
faultline: 1
name: rack-cut-off
description: >-
  A rack with seven of twelve nodes is partitioned. The control loop on the other side sees seven dead nodes. The
  partition explains every diagnosis and remediation action.
duration: 240s
cluster:
  nodes: 12
  program: mesh
  restart_after: 10s
  mesh: {requests: 20/s, work: 10ms, healing: {interval: 5s, coordinators: [n8, n9, n10, n11, n12]}}
network: {transport: datagram, latency: 1ms..5ms}
faults:
  - {at: 40s, for: 60s, partition: {groups: [[n1, n2, n3, n4, n5, n6, n7], [n8, n9, n10, n11, n12]]}}
expect:
  - safety
  - {measure: false_alarms, at_most: 0}
  - {measure: wrong_actions, at_most: 0}
