# Reported in https://github.com/automerge/automerge-repo/pull/206
faultline: 1
name: lost-sync-answer
description: >-
  Two replicas update the same objects during a partition, and the first responses after it heals are lost. Neither
  replica may assume that its response was delivered.
duration: 40s
cluster: {nodes: [server, client], program: crdt}
faults:
  - {at: 10s, for: 10s, partition: {groups: [[server], [client]]}}
  - {at: 20s, for: 5s, link: {from: server, to: client, drop: 100%}}
expect:
  - safety
  - eventually: {converges: state, within: 3s}
