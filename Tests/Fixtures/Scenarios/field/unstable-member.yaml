# Reported in https://github.com/etcd-io/etcd/issues/17180
faultline: 1
name: unstable-member
description: >-
  One of five servers is partitioned for four seconds out of every five. With pre-vote and check-quorum, it does not
  disrupt the cluster.
duration: 60s
cluster: {nodes: 5, program: raft-kv, raft: {heartbeat: 100ms, election_timeout: 1s..2s, initial_state: {leader: n1}}}
workload: {clients: 4, rate: 40/s, mix: {put: 50%, get: 50%}, start: 3s, stop: 58s}
faults:
  - {at: 5s, for: 45s, partition: {isolate: n5}, flap: {up: 1s, down: 4s}}
expect:
  - safety
  - linearizable
  - {measure: leader_changes, at_most: 1}
  - {measure: unavailability, at_most: 1s}
