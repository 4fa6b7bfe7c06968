# F11: A leader with a stalled disk counts itself toward the quorum and remains leader, so no write is stored.
#
# n1 is the leader, its disk hangs, and it cannot reach n3. Only n2 and n3 together can persist writes, so n1 must
# step down.
faultline: 1
name: f11-unavailability-1
seed: 1
duration: 16s
cluster: {nodes: 3, program: raft-kv, raft: {initial_state: {leader: n1}}}
network: {latency: {uniform: [1ms, 3ms]}}
workload: {clients: 4, rate: 100/s, mix: {put: 60%, get: 40%}, start: 1s, stop: 15s}
faults:
  - {at: 5s, for: 8s, disk: {nodes: n1, stall: true}}
  - {at: 5s, for: 8s, partition: {from: n1, to: n3}}
  - {at: 5s, for: 8s, partition: {from: n3, to: n1}}
expect:
  - safety
  - linearizable
  - {measure: unavailability, of: writes, at_most: 2s}
