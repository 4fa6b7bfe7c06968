faultline: 1
name: d31-hole-after-snapshot
description: n2 crashes before it writes its first snapshot.
extends: ../raft.yaml
seed: 1
duration: 5s
faults:
  - {at: 0ms, for: 650ms, clock: {nodes: [n2, n3], freeze: true}}
  - {when: {nodes: n2, function: write_snapshot}, for: 100ms, crash: n2}
