# F03: A write that completes while its process is paused releases dependent messages before the process sees the completion.
faultline: 1
name: f03-committed-is-durable-1
description: Followers are paused while their writes complete. Messages that wait for those writes must not be sent before the followers resume.
seed: 17
duration: 6s
cluster:
  nodes: 5
network:
  latency: {uniform: [1ms, 3ms]}
disks:
  sync: {uniform: [2ms, 20ms]}
workload:
  retry: {initial: 25ms, factor: 1, max: 25ms, jitter: 80%}
  clients: 4
  rate: 200/s
  mix: {put: 80%, get: 20%}
  start: 1s
  stop: 5s
faults:
  - {at: 1500ms, for: 100ms, pause: [n2, n3]}
  - {at: 1750ms, for: 100ms, pause: [n4, n5]}
  - {at: 2000ms, for: 100ms, pause: [n3, n4]}
  - {at: 2250ms, for: 100ms, pause: [n1, n5]}
  - {at: 2500ms, for: 100ms, pause: [n2, n4]}
  - {at: 2750ms, for: 100ms, pause: [n1, n3]}
  - {at: 3000ms, for: 100ms, pause: [n3, n5]}
  - {at: 3250ms, for: 100ms, pause: [n1, n2]}
  - {at: 3500ms, for: 100ms, pause: [n2, n5]}
  - {at: 3750ms, for: 100ms, pause: [n1, n4]}
  - {at: 4000ms, for: 100ms, pause: [n2, n3]}
  - {at: 4250ms, for: 100ms, pause: [n4, n5]}
expect:
  - safety
  - linearizable
  - recovers: {within: 2s}
