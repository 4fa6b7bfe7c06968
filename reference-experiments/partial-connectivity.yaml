yardstick: 1
name: partial-connectivity
title: Partial connectivity
source: "H. Ng, S. Haridi and P. Carbone, Omni-Paxos: Breaking the Barriers of Partial Connectivity, EuroSys 2023, table 1; H. Howard and I. Abraham, Raft does not Guarantee Liveness in the face of Network Faults, 2020"
notes: >-
  Compared is whether a cluster makes progress again during the fault, within twenty times the longest election timeout, or,
  where the leader should stay, whether it stays. A verdict holds if every run agrees. For plain Raft under quorum loss, the
  authors' table and their artifact differ. In the chained case, plain Raft makes no progress according to the table: a leader
  at one end and a candidate at the other end depose each other as long as their logs are equal, which is the case without
  clients. With clients, as in the original experiment, the simulation does not confirm this. Each new leader appends an entry
  that the other end lacks, so the other end can depose it but cannot win. The server in the middle wins sooner or later, and
  stays leader. The results show how often this happens within twelve seconds.
runs: 200
cases:
  - name: quorum loss, plain Raft
    scenario: ../scenarios/papers/quorum-loss.yaml
    set: {cluster.raft.pre_vote: false, cluster.raft.check_quorum: false}
    holds: reported
  - name: quorum loss, PreVote and CheckQuorum
    scenario: ../scenarios/papers/quorum-loss.yaml
    holds: true
  - name: constrained election, plain Raft
    scenario: ../scenarios/papers/unsolved/constrained-election.yaml
    set: {cluster.raft.pre_vote: false, cluster.raft.check_quorum: false}
    holds: false
  - name: constrained election, PreVote and CheckQuorum
    scenario: ../scenarios/papers/unsolved/constrained-election.yaml
    holds: false
  - name: chained, plain Raft, no clients
    scenario: ../scenarios/papers/chained.yaml
    set: {cluster.raft.pre_vote: false, cluster.raft.check_quorum: false}
    holds: false
  - name: chained, plain Raft, clients
    scenario: ../scenarios/papers/chained.yaml
    set: {cluster.raft.pre_vote: false, cluster.raft.check_quorum: false, cluster.raft.replicate: true, workload: {clients: 2, rate: 100/s, mix: {put: 100%}, timeout: 1s, start: 1s, stop: 17s}}
    holds: reported
  - name: chained, PreVote and CheckQuorum
    scenario: ../scenarios/papers/chained.yaml
    holds: true
  - name: two on the edge, plain Raft
    scenario: ../scenarios/papers/two-on-the-edge.yaml
    set: {cluster.raft.pre_vote: false}
    holds: false
  - name: two on the edge, PreVote
    scenario: ../scenarios/papers/two-on-the-edge.yaml
    holds: true
  - name: leader on the edge, PreVote
    scenario: ../scenarios/papers/leader-on-the-edge.yaml
    set: {cluster.raft.check_quorum: false}
    holds: false
  - name: leader on the edge, PreVote and CheckQuorum
    scenario: ../scenarios/papers/leader-on-the-edge.yaml
    holds: true
