faultline: 1
name: wide-area-election
description: The wide-area election from AvailSim. Logs differ, and an election counts once its leader lasts for 16 heartbeats.
duration: 60s
cluster:
  nodes: 5
  raft:
    election_timeout: 300ms..600ms
    heartbeat: 150ms
    pre_vote: false
    # A leader steps down without responses from a majority. A server may vote despite recent leader contact.
    check_quorum: true
    leader_stickiness: false
    replicate: false
    snapshots: off
    initial_state: {log: shuffled}
network:
  latency: {uniform: [30ms, 40ms]}
disks: {write: {constant: 0ms}, sync: {constant: 0ms}}
measures:
  election: {from: loss, until: stable, heartbeats: 16}
expect:
  - safety
  - {measure: leader_changes, at_least: 1}
