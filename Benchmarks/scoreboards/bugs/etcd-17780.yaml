name: etcd-17780
extends: ../hunts/etcd.yaml
description: The revision decreases after a crash during a compaction.
expected_verdict: {violation: one-event-for-each-revision}
seed: 3
duration: 10s
cluster.nodes: 1
cluster.server.environment.ETCD_EXPERIMENTAL_COMPACTION_BATCH_LIMIT: '1'
workload: {type: watch, clients: 1, think: 20ms, start: 1s}
faults:
  - {at: 2s, when: {line: 'store.index: compact'}, for: 1s, disk: {nodes: n1, sync: 5ms}}
  - {at: 2s, when: {line: finished scheduled compaction}, for: 50ms, crash: n1}
expect: [safety]
sweep: {seeds: 1..10}
