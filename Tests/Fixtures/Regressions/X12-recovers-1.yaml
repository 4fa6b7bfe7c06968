# X12: Cooldowns never expire, so a failed remediation is not retried for as long as the fault lasts.
faultline: 1
name: x12-recovers-1
description: Most coordinators are down when a host becomes overloaded, so its keys cannot fail over. The failover is retried when the coordinators recover.
seed: 1
duration: 4m
cluster:
  nodes: 5
  program: mesh
  mesh: {topology: full, requests: 60/s, work: {constant: 20ms}, healing: {interval: 3s, coordinators: [n1, n2, n3], remediations: [failover, release]}}
network:
  transport: datagram
  latency: {constant: 2ms}
faults:
  - {at: 15s, for: 60s, crash: [n1, n2]}
  - {at: 20s, for: 200s, load: {nodes: n5, cpu: 95%, of: host}}
expect:
  - safety
  - recovers: {during: [load], within: 120s}
  - {measure: wrong_actions, at_most: 0}
