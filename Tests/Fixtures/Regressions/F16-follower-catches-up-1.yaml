# F16: A leader relies on what a follower acknowledged before it restarted, although the follower's disk has lost the entries.
faultline: 1
name: f16-follower-catches-up-1
description: The disk of n2 silently loses its last entries. The leader resends them, so n1 and n2 can serve after n3 crashes.
seed: 1
duration: 20s
heal_at: 19s
cluster: {nodes: 3, program: raft-kv, raft: {initial_state: {leader: n1}}}
disks: {unsynced: lost}
workload: {clients: 2, rate: 20/s, mix: {put: 80%, get: 20%}, start: 1s, stop: 18s}
faults:
  - {at: 3s, for: 1100ms, disk: {nodes: n2, lost: 100%}}
  - {at: 4s, for: 500ms, power: n2}
  - {at: 12s, crash: n3}
expect:
  - safety
  - linearizable
  - {measure: availability, at_least: 95%}
