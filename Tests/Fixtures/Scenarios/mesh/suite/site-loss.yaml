faultline: 1
name: site-loss
description: >-
  One site of a wide-area mesh loses power, and the other sites have capacity for its keys. Based on Ford et al.,
  "Availability in Globally Distributed Storage Systems" (OSDI 2010), on correlated failures.
duration: 120s
cluster:
  nodes: 12
  program: mesh
  restart_after: 8s
  mesh:
    topology: {file: four-sites.edges}
    requests: 200/s
    timeout: 1s
    work: {exponential: {mean: 15ms}}
    # The suite scores only the nodes' policies, which do not decide on the replacement of coordinators.
    healing: {interval: 2s, handover: 300ms, replace_after: never}
network: {transport: datagram, latency: 1ms..5ms}
faults:
  - {at: 15s, for: 95s, crash: [n7, n8, n9]}
expect: [safety]
