faultline: 1
name: heal-what-if
description: Background load uses most of a host's CPU. The first node in its region simulates the remediation actions and chooses one that moves the host's keys.
duration: 90s
cluster:
  nodes: 12
  program: mesh
  restart_after: 5s
  mesh:
    topology: {small_world: {shortcuts: 1}}
    requests: 120/s
    timeout: 1s
    work: {exponential: {mean: 10ms}}
    memory: 1MiB
    healing: {interval: 3s, policy: what_if, arrangement: region, region_size: 6}
network:
  transport: datagram
  latency: {uniform: [1ms, 5ms]}
resources: {memory: 512MiB, idle: 128MiB}
faults:
  - {at: 15s, for: 45s, load: {nodes: n4, cpu: 97%, of: host}}
expect:
  - safety
  - heals: {kinds: [load], within: 20s}
  - {measure: remedies, at_least: 1}
  - {measure: false_alarms, at_most: 0}
