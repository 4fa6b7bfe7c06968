faultline: 1
name: storm
description: Dense random faults and membership changes, which the server must survive without a defect.
extends: raft.yaml
duration: 10s
disks: {filesystem: posix}
faults:
  - {at: 1s, for: 7s, link: {from: all, to: all, loss: 5%, duplication: 20%, reordering: 15%, reorder_delay: 1ms..400ms}}
  - every: 150ms..600ms
    between: [1s, 7s]
    one_of:
      - {crash: random, for: 1ms..300ms}
      - {power: random, for: 1ms..300ms}
      - {power: all, for: 1ms..50ms}
      - {pause: random, for: 100ms..800ms}
      - {partition: {isolate: leader}, for: 400ms..900ms, weight: 2}
      - {partition: {from: random, to: others}, for: 200ms..900ms}
      - {disk: {nodes: random, sync: 60ms}, for: 500ms}
  - every: 100ms..400ms
    between: [1s, 7s]
    one_of:
      - {run: {nodes: random, command: [/scenario/bin/admin, shrink, '${nodes|%number}']}, for: 300ms}
      - {run: {nodes: random, command: [/scenario/bin/admin, grow, '${nodes|%number}']}, for: 300ms, weight: 2}
