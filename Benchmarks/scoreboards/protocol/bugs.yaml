# The planted defects. This file is a catalog, not a scenario.
#
#     sh Benchmarks/scoreboards/protocol/build.sh
#     ./faultline hunt Benchmarks/scoreboards/protocol/raft.yaml --set cluster.server.environment.DEFECT=figure-8
#
# written/NAME.yaml triggers the defect NAME with handwritten faults, and passes without it. `source` gives the
# number of a published defect and its report, or the rule that the defect breaks. `settings` are required overrides.
#
# `oracles` lists the checks that can expose the defect. `linearizable` and `service-recovers` need only the clients.
# The others belong to `consensus`, and compare the lines {"values": ...} that each server prints:
#
#   one-leader-per-term      No two nodes have the role `leader` in the same `term`.
#   same-checksum            All reports with the same `applied` have the same `checksum`.
#   term-never-decreases     A node's `term` never decreases, even across restarts.
#   commit-never-decreases   `commit` never decreases within one process.
#   catch-up                 After the faults end, every node reaches the same `applied`. This includes learners.
defects:
  - name: D01-vote-before-sync
    source: D01 (akka-raft#56)
    description: A node grants a vote before its term and vote are on disk, so a power loss can erase the vote.
    oracles: [one-leader-per-term]
  - name: D02-stale-vote-counted
    source: D02 (Xraft#33)
    description: A candidate counts a vote from an earlier term.
    oracles: [one-leader-per-term]
  - name: D04-compacted-log-term-zero
    source: D04 (RedisLabs/raft#2)
    description: A candidate whose whole log is in its snapshot announces a last log term of 0.
    oracles: [service-recovers]
  - name: D06-stale-leader-obeyed
    source: D06 (nebula#685)
    description: A node that has voted in a later term still obeys its previous leader until it hears from the new one.
    oracles: [same-checksum, linearizable]
  - name: D10-vanished-leader-kept
    source: D10 (etcd#9586)
    description: A node keeps the ID of a vanished leader, and rejects pre-votes because a leader seems to exist.
    oracles: [service-recovers]
  - name: votes-twice
    source: dissertation, section 3.4
    description: A node votes for several candidates in one term.
    oracles: [one-leader-per-term]
  - name: longest-log-wins
    source: dissertation, section 3.6.1
    description: A voter compares only the lengths of the logs, and ignores their last terms.
    oracles: [same-checksum, linearizable]
  - name: D13-commit-assigned
    source: D13 (PySyncObj#166)
    description: A follower assigns the commit index from an append request instead of taking the maximum.
    oracles: [commit-never-decreases]
  - name: D14-stale-rejection-obeyed
    source: D14 (etcd#1207)
    description: A late rejection moves the next index of a follower to its match index or below.
    oracles: [catch-up, service-recovers]
  - name: D15-own-last-index-accepted
    source: D15 (CCF#6016)
    description: A follower acknowledges its own last index instead of the last index in the request.
    oracles: [same-checksum]
  - name: D16-rollback-to-commit
    source: D16 (nebula#2483)
    description: On a conflict, a follower rolls its log back to its commit index, and so drops entries that it acknowledged.
    oracles: [same-checksum, linearizable]
  - name: D20-heartbeat-commit-unlimited
    source: D20 (etcd-raft#139)
    description: A heartbeat carries the leader's commit index even if the follower's log is not known to match that far.
    oracles: [same-checksum]
  - name: figure-8
    source: Raft paper, figure 8
    description: The leader commits an entry of an earlier term by counting its replicas.
    oracles: [same-checksum, linearizable]
  - name: previous-term-unchecked
    source: dissertation, section 3.5
    description: A follower appends entries without comparing the term of the previous entry.
    oracles: [same-checksum]
  - name: D22-answer-before-sync
    source: D22 (tikv#994)
    description: A follower acknowledges entries before its sync completes.
    oracles: [linearizable, same-checksum, catch-up]
  - name: D25-leader-counts-unsynced
    source: D25 (RaftFsync.tla)
    description: The leader counts its own copy of an entry at once, but writes and syncs it only with the next periodic heartbeat.
    oracles: [linearizable, same-checksum]
  - name: D27-failed-sync-retried
    source: D27 (rostam#94)
    description: A node retries a failed sync and trusts the later success.
    oracles: [linearizable, term-never-decreases, catch-up]
    settings: {hunt.with: [io_error]}
  - name: D29-snapshot-sets-term
    source: D29 (WRaft#118.4)
    description: Installing a snapshot sets the current term to the snapshot's term.
    oracles: [term-never-decreases]
  - name: D30-conflict-survives-snapshot
    source: D30 (hashicorp#704)
    description: A follower that installs a snapshot keeps its conflicting entry at the snapshot's last index.
    oracles: [catch-up]
  - name: D31-hole-after-snapshot
    source: D31 (RedisRaft#43)
    description: A node compacts its log before it stores the snapshot, and accepts the resulting hole after a crash.
    oracles: [same-checksum]
  - name: D32-snapshot-stays-pending
    source: D32 (camunda#10183)
    description: If a snapshot or its acknowledgment is lost, the leader considers it pending forever and sends nothing more.
    oracles: [catch-up]
  - name: D34-old-snapshot-installed
    source: D34 (Raft paper, section 7)
    description: A follower installs a late snapshot over newer applied state.
    oracles: [commit-never-decreases]
  - name: D35-change-before-first-commit
    source: D35 (raft-dev 2015)
    description: A leader starts a membership change before it has committed an entry of its own term.
    oracles: [same-checksum, linearizable]
    settings: {cluster.nodes: 4}
  - name: D36-overlapping-changes
    source: D36 (redpanda#17675)
    description: A leader accepts a second membership change before the first is committed.
    oracles: [same-checksum, linearizable]
  - name: D38-wrong-members-restored
    source: D38 (scylla#30984)
    description: When a membership entry is truncated, a follower restores the members of its snapshot instead of the previous entry.
    oracles: [same-checksum, linearizable, one-leader-per-term]
  - name: D39-uncommitted-members-ignored
    source: D39 (NuRaft#67)
    description: A new leader ignores the membership entries after its commit index.
    oracles: [same-checksum, linearizable]
  - name: D43-learner-refuses-vote
    source: D43 (etcd#10998)
    description: A node that has not yet learned of its promotion refuses to vote.
    oracles: [service-recovers]
  - name: D44-read-inherits-confirmation
    source: D44 (etcd-raft#397), with a concurrent read in place of a retry
    description: A read inherits the heartbeat round of an earlier read that is still waiting.
    oracles: [linearizable]
  - name: D45-wall-clock-lease
    source: D45 (tikv#964)
    description: The leader serves reads under a lease that it measures on the wall clock.
    oracles: [linearizable]
    settings: {hunt.clock_error: 2s}
  - name: read-before-first-commit
    source: dissertation, section 6.4
    description: A new leader serves reads before it has committed an entry of its own term.
    oracles: [linearizable]
