# Reported in https://github.com/grafana/dskit/pull/1034
faultline: 1
name: proxy-hides-a-member
description: >-
  All connections of a healthy member fail for the length of the suspicion timeout, and its peers declare it dead.
  It refutes this once it is reachable, and all members soon see it as alive.
duration: 180s
cluster:
  nodes: 20
  program: mesh
  mesh: {hello: none, period: 5s, probe_timeout: 2s, suspicion: 1, targets: round_robin}
network: {latency: 1ms..5ms}
faults:
  - {at: 60s, for: 40s, partition: {isolate: n5}}
expect:
  - safety
  - eventually: {converges: state, within: 75s}
  - {measure: false_deaths, at_least: 1}
