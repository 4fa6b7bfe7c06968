faultline: 1
name: leader-crash-election
description: Figure 16 of the Raft paper. The leader of five servers crashes between heartbeats. Two of the remaining four have logs too short to win.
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
    initial_state: {term: 1, log: [2, 2, 2, 1, 1], leader: n1}
network:
  latency: {uniform: [1ms, 3ms]}
disks: {write: {constant: 0ms}, sync: {constant: 0ms}}
faults:
  # One crash, at a random time between two heartbeats.
  - {every: {uniform: [1s, 1075ms]}, between: [0s, 1900ms], one_of: [{crash: n1, for: 110s}]}
  # Persisting a vote takes 4 to 5 ms before it is sent. Candidates send their requests in parallel with the write.
  - {at: 0s, link: {from: all, to: all, kinds: [VoteReply], latency: {uniform: [5ms, 8ms]}}}
measures:
  election: {from: loss, until: heard}
expect:
  - safety
  - {measure: leader_changes, at_least: 2}
