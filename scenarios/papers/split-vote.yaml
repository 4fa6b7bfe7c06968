faultline: 1
name: split-vote
description: The first election among servers whose timers start simultaneously, as modeled in chapter 9 of the Raft dissertation. One of five servers is down.
duration: 60s
cluster:
  nodes: 5
  raft:
    election_timeout: 1s..2s
    heartbeat: 500ms
    pre_vote: false
    check_quorum: false
    replicate: false
    snapshots: off
network:
  # 10 % of the width of the election timeout range.
  latency: {constant: 100ms}
disks: {write: {constant: 0ms}, sync: {constant: 0ms}}
faults:
  - {at: 0s, crash: [n5]}
measures:
  election: {from: loss}
expect:
  - safety
  - {measure: leader_changes, at_least: 1}
