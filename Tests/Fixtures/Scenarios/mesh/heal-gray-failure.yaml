faultline: 1
name: mesh-heal-gray-failure
description: A node answers probes but no requests. Its callers report it, and it is quarantined.
seed: 1
duration: 120s
cluster:
  nodes: 10
  program: mesh
  restart_after: 8s
  mesh:
    topology: {small_world: {shortcuts: 1}}
    requests: 200/s
    timeout: 1s
    work: {exponential: {mean: 15ms}}
    healing: {interval: 2s, handover: 300ms}
network: {transport: datagram, latency: 1ms..5ms}
faults: [{at: 15s, for: 95s, link: {from: n4, to: all, kinds: [Answer], drop: 100%}}]
expect:
  - safety
  - {measure: utility, at_least: 97%}
  - {measure: wrong_actions, at_most: 0}
