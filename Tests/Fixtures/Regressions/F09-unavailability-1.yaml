# F09: A transfer target omits the transfer flag for peers that it has not heard from, so they reject its vote request.
#
# Handwritten. In a new group, followers have heard only from the leader, and three of five voters did so recently.
faultline: 1
name: f09-unavailability-1
seed: 1
duration: 8s
cluster: {nodes: 5, raft: {initial_state: {leader: n1}}}
network: {latency: {uniform: [1ms, 3ms]}}
workload: {clients: 4, rate: 200/s, start: 1s}
faults:
  - {at: 3s, transfer_leadership: n2}
expect:
  - safety
  - linearizable
  - {measure: unavailability, at_most: 100ms}
