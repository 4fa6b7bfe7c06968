faultline: 1
name: refloated-election
description: The election from "Raft Refloated". The leader of five servers crashes between heartbeats, any other server can win, and a round trip takes 7 ms.
duration: 120s
heal_at: 119s
cluster:
  nodes: 5
  raft:
    election_timeout: 150ms..300ms
    heartbeat: 75ms
    pre_vote: false
    check_quorum: false
    replicate: false
    snapshots: off
    initial_state: {leader: n1}
network:
  latency: {constant: 3500us}
disks: {write: {constant: 0ms}, sync: {constant: 0ms}}
faults:
  # One crash, at a random time between two heartbeats.
  - {every: {uniform: [1s, 1075ms]}, between: [0s, 1900ms], one_of: [{crash: n1, for: 110s}]}
measures:
  election: {from: loss}
expect:
  - safety
  - {measure: leader_changes, at_least: 2}
