faultline: 1
name: steps
description: Faults that wait for elections and restarts, and choose their targets by state.
duration: 10s
cluster: {nodes: 3, program: raft-kv}
workload: {clients: 3, rate: 100/s}
faults:
  - {at: 2s, until: {event: next_step, nth: 2}, for: 3s, partition: {isolate: leader}}
  - {then: 0s, when: {event: elected, delay: 2ms}, for: 100ms, power: event_node}
  - {then: 0s, when: restarted, for: 500ms, pause: furthest_ahead}
  - {then: 0s, when: recovered, for: 1s, crash: previous_leader}
expect: [safety, linearizable]
