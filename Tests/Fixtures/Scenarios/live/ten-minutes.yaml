faultline: 1
name: ten-minutes
description: Ten minutes of load with a kill, pause or partition every five seconds. n1 is never killed, so it would reveal a leak.
duration: 600s
cluster: {nodes: 3, program: raft-kv}
workload: {clients: 8, rate: 300/s, mix: {put: 45%, get: 35%, cas: 15%, delete: 5%}, keys: {uniform: {count: 64}}, start: 1s, stop: 598s}
telemetry: {sampler: {parent_based: {root: {ratio: 1%}}}}
faults:
  - every: 5s
    between: [0s, 592s]
    one_of:
      - {crash: n2, for: 2s}
      - {crash: n3, for: 2s}
      - {pause: leader, for: 2s}
      - {pause: random, for: 4s}
      - {partition: {isolate: leader}, for: 4s}
      - {partition: {from: leader, to: others}, for: 2s}
expect:
  - safety
  - linearizable
  - recovers: {within: 3s}
  - {measure: lost_writes, at_most: 0}
