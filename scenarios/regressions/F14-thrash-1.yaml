# F14: A supervisor trusts the status of a restarted node that does not yet know that it is out of service.
#
# The node crashes while quarantined. With the bug, the supervisor quarantines it again. The node crashes twice
# because its second status message sometimes overtakes the first, which masks the bug.
faultline: 1
name: f14-thrash-1
seed: 1
duration: 70s
cluster:
  nodes: 12
  program: mesh
  restart_after: 3s
  mesh:
    topology: {grid: {columns: 4}}
    requests: 120/s
    timeout: 500ms
    work: {exponential: {mean: 20ms}}
    memory: 1MiB
    healing: {arrangement: central, interval: 3s}
network:
  transport: datagram
  latency: {uniform: [1ms, 5ms]}
resources: {memory: 512MiB, idle: 128MiB}
faults:
  - {at: 20s, for: 48s, link: {from: n6, to: all, latency: {uniform: [100ms, 500ms]}}}
  - {at: 40s, for: 2s, crash: n6}
  - {at: 55s, for: 2s, crash: n6}
expect:
  - safety
  - {measure: remedies, at_least: 1}
  - {measure: thrash, at_most: 0}
