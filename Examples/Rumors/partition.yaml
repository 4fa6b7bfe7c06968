faultline: 1
name: rumors-partition
description: Rumors spread among fifty nodes, which are split into halves for five seconds.
duration: 20s
cluster:
  nodes: 50
  program: rumors
  rumors: {fanout: 2, requests: 1/s}
faults:
  - {at: 5s, for: 5s, partition: halves}
expect: [safety]
