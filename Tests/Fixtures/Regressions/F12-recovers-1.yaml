# F12: The restart record is stored in the coordinator group's snapshot file, so a node that restarted itself appears damaged.
#
# n1 is the only coordinator, and restarts itself because of runaway CPU use. Another host then becomes overloaded,
# and its keys can fail over only if n1 is still coordinating.
faultline: 1
name: f12-recovers-1
seed: 1
duration: 3m
cluster:
  nodes: 5
  program: mesh
  mesh: {topology: full, requests: 60/s, work: 20ms, healing: {interval: 3s, coordinators: [n1]}}
network:
  transport: datagram
  latency: 2ms
faults:
  - {at: 15s, for: 150s, load: {nodes: n1, cpu: 95%}}
  - {at: 60s, for: 90s, load: {nodes: n5, cpu: 95%, of: host}}
expect:
  - safety
  - recovers: {during: [load], within: 90s}
  - {measure: incidents_open, at_most: 0}
  - {measure: wrong_actions, at_most: 0}
