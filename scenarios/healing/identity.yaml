faultline: 1
name: healing-identity
description: Two members lose their identities. The cluster has one attested again, and replaces the other, which is banned.
extends: like-etcd.yaml
duration: 70s
cluster.nodes: 4
cluster.raft.voters: [n1, n2, n3]
cluster.raft.healing: on
# The agents' own loops are off, so only the cluster's loop can help.
identity: {svid_ttl: 5m, loop: false, revocation: {mode: hard-fail, valid_for: 20s}}
workload: {clients: 2, rate: 10/s}
faults:
  - {at: 5s, revoke: {nodes: n2, ban: false}}
  - {at: 30s, revoke: {nodes: n3}}
expect:
  - safety
  - linearizable
  - available
  - {measure: replacements, at_least: 1}
  - {measure: replacements, at_most: 1}
  - {measure: false_alarms, at_most: 0}
