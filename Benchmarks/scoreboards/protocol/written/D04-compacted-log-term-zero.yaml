faultline: 1
name: d04-compacted-log-term-zero
description: The leader crashes when every log is empty after a snapshot.
extends: ../raft.yaml
seed: 1
duration: 5s
faults:
  - {at: 0ms, for: 650ms, clock: {nodes: [n2, n3], freeze: true}}
  - {when: {nodes: n3, line: took a snapshot}, for: 100ms, crash: n1}
