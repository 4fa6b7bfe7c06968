# Reported in https://github.com/automerge/automerge-classic/issues/364
faultline: 1
name: peer-loses-everything
description: >-
  One of three replicas loses its disk while its peers still track its old state. They bring it up to date, and
  synchronization terminates.
duration: 60s
cluster: {nodes: 3, program: crdt, crdt: {operations: 60}}
faults:
  - {at: 40s, for: 1s, wipe: n2}
expect:
  - safety
  - eventually: {converges: state, within: 5s}
  - {measure: lost_changes, at_most: 0}
