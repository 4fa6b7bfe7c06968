# F10: A leader that is one of the joining servers waits for its own response, so the membership change never completes.
#
# Handwritten. n1 is the only voter, n2 and n3 are joining, and n3 is down. n2 campaigns while n1 is paused, and
# wins as soon as n1 responds. n3 restarts much later.
faultline: 1
name: f10-membership-changes-1
seed: 1
duration: 10s
cluster: {nodes: 3, raft: {voters: [n1], pre_vote: false, check_quorum: false}}
network: {latency: {uniform: [1ms, 3ms]}}
workload: {clients: 2, rate: 100/s, start: 1s, stop: 2s}
faults:
  - {at: 1500ms, for: 5s, crash: n3}
  - {at: 2500ms, membership: {add: [n2, n3]}}
  - {at: 3500ms, for: 1s, pause: n1}
expect:
  - safety
  - linearizable
  - {measure: leader_changes, at_least: 2}
  - {measure: membership_changes, at_least: 1}
