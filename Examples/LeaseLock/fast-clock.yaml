faultline: 1
name: fast-clock
description: Four nodes compete for a lock while one clock runs 10 % fast.
duration: 60s
cluster:
  nodes: 5
  program: lease-lock
  lease-lock: {margin: 200ms}
faults:
  - {at: 5s, for: 40s, clock: {nodes: random, fast: 10%}}
expect: [safety]
