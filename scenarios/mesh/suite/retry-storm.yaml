faultline: 1
name: retry-storm
description: >-
  A short burst fills the queues, and retries keep them full after it ends. Based on Bronson et al., "Metastable
  Failures in Distributed Systems" (HotOS 2021), section 2.1.
duration: 90s
cluster:
  nodes: 10
  program: mesh
  restart_after: 8s
  mesh:
    topology: {small_world: {shortcuts: 1}}
    requests: 200/s
    timeout: 1s
    work: {exponential: {mean: 30ms}}
    traffic: {burst: {at: 20s, for: 8s, factor: 2.5}}
    queue: 100
    retry: {attempts: 3}
    healing: {interval: 2s, handover: 300ms}
network: {transport: datagram, latency: 1ms..5ms}
expect: [safety]
