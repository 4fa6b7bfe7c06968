# X11: Each success raises a threshold, until faults stay below it.
faultline: 1
name: x11-recovers-1
description: A host is repeatedly overloaded, and its keys fail over each time. The last overload must be detected like the first.
seed: 1
duration: 32m
cluster:
  nodes: 4
  program: mesh
  mesh: {topology: full, hello: 500ms, requests: 8/s, timeout: 150ms, work: {constant: 5ms}, healing: {interval: 3s, coordinators: [n1], thresholds: {latency: 10s}, remediations: [failover, release], healthy_period: 3s}}
network:
  transport: datagram
  latency: {constant: 2ms}
faults:
  - {at: 30s, for: 45s, load: {nodes: n3, cpu: 97%, of: host}}
  - {at: 108s, for: 45s, load: {nodes: n3, cpu: 97%, of: host}}
  - {at: 186s, for: 45s, load: {nodes: n3, cpu: 97%, of: host}}
  - {at: 264s, for: 45s, load: {nodes: n3, cpu: 97%, of: host}}
  - {at: 342s, for: 45s, load: {nodes: n3, cpu: 97%, of: host}}
  - {at: 420s, for: 45s, load: {nodes: n3, cpu: 97%, of: host}}
  - {at: 498s, for: 45s, load: {nodes: n3, cpu: 97%, of: host}}
  - {at: 576s, for: 45s, load: {nodes: n3, cpu: 97%, of: host}}
  - {at: 654s, for: 45s, load: {nodes: n3, cpu: 97%, of: host}}
  - {at: 732s, for: 45s, load: {nodes: n3, cpu: 97%, of: host}}
  - {at: 810s, for: 45s, load: {nodes: n3, cpu: 97%, of: host}}
  - {at: 888s, for: 45s, load: {nodes: n3, cpu: 97%, of: host}}
  - {at: 966s, for: 45s, load: {nodes: n3, cpu: 97%, of: host}}
  - {at: 1044s, for: 45s, load: {nodes: n3, cpu: 97%, of: host}}
  - {at: 1122s, for: 45s, load: {nodes: n3, cpu: 97%, of: host}}
  - {at: 1200s, for: 45s, load: {nodes: n3, cpu: 97%, of: host}}
  - {at: 1278s, for: 45s, load: {nodes: n3, cpu: 97%, of: host}}
  - {at: 1356s, for: 45s, load: {nodes: n3, cpu: 97%, of: host}}
  - {at: 1434s, for: 45s, load: {nodes: n3, cpu: 97%, of: host}}
  - {at: 1512s, for: 45s, load: {nodes: n3, cpu: 97%, of: host}}
  - {at: 1590s, for: 45s, load: {nodes: n3, cpu: 97%, of: host}}
  - {at: 1668s, for: 45s, load: {nodes: n3, cpu: 97%, of: host}}
  - {at: 1746s, for: 45s, load: {nodes: n3, cpu: 97%, of: host}}
  - {at: 1824s, for: 45s, load: {nodes: n3, cpu: 97%, of: host}}
expect:
  - safety
  - recovers: {during: [load], within: 40s}
  - {measure: wrong_actions, at_most: 0}
