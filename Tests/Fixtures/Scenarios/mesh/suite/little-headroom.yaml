faultline: 1
name: little-headroom
description: >-
  Three hosts in a busy mesh slow down. Failing over their keys overloads the other hosts too. Based on the Gmail
  outage of September 1, 2009, in which overloaded routers rejected their traffic one after another.
duration: 120s
cluster:
  nodes: 10
  program: mesh
  restart_after: 8s
  mesh:
    topology: {small_world: {shortcuts: 1}}
    requests: 200/s
    timeout: 1s
    work: {exponential: {mean: 36ms}}
    healing: {interval: 2s, handover: 300ms}
network: {transport: datagram, latency: 1ms..5ms}
faults:
  - {at: 20s, for: 90s, load: {nodes: [n2, n5, n8], cpu: 55%, of: host}}
expect: [safety]
