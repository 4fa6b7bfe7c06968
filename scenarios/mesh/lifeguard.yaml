faultline: 1
name: lifeguard
description: One node is too slow to handle its messages in time, and another one crashes. Lifeguard detects the crash, and all nodes agree again afterwards.
duration: 100s
cluster:
  nodes: 16
  program: mesh
  mesh: {hello: none, suspicion: 4, suspicion_formula: memberlist, local_health: 8}
network:
  transport: datagram
  latency: {uniform: [1ms, 5ms]}
faults:
  - {at: 5s, for: 60s, slow: {nodes: n3, each: 700ms}}
  - {at: 20s, for: 45s, crash: n9}
expect:
  - safety
  - {measure: detection_time, at_most: 15s}
  - converges: {within: 35s}
