faultline: 1
name: lifeguard
description: One node's messages are repeatedly held for 16 s while its timers run, and another node crashes. Lifeguard detects the crash and rarely declares a healthy node dead.
duration: 140s
cluster:
  nodes: 16
  program: mesh
  mesh: {hello: none, suspicion: 4, suspicion_formula: memberlist, local_health: 8}
network:
  transport: datagram
  latency: {uniform: [1ms, 5ms]}
faults:
  - {every: 17s, between: [0s, 90s], one_of: [{partition: {isolate: n3}, hold: true, for: 16s}]}
  - {at: 10s, for: 90s, crash: n9}
expect:
  - safety
  - {measure: detection_time, at_most: 20s}
  - {measure: false_deaths_of_healthy, at_most: 5}
  - eventually: {converges: state, within: 35s}
