faultline: 1
name: flash-crowd
description: >-
  A flash crowd triples the traffic, with skewed keys. Spare nodes take time to start and have a cost. The trace is
  synthetic. Based on Arlitt and Jin, "A Workload Characterization Study of the 1998 World Cup Web Site" (2000).
duration: 150s
cluster:
  nodes: 11
  program: mesh
  restart_after: 8s
  mesh:
    topology: {small_world: {shortcuts: 1}}
    timeout: 1s
    work: {exponential: {mean: 22ms}}
    traffic: {trace: {file: match-day.csv, speed: 60}}
    keys: {zipf: {count: 10000, exponent: 0.6}}
    healing: {interval: 2s, handover: 300ms, coordinators: 3, spares: [n3, n6, n9, n10, n11], spare_start: 5s}
network: {transport: datagram, latency: 1ms..5ms}
expect: [safety]
