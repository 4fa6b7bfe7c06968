reference_experiment: 1
name: partial-connectivity
title: Partial connectivity
source: "H. Ng, S. Haridi and P. Carbone, Omni-Paxos: Breaking the Barriers of Partial Connectivity, EuroSys 2023, table 1; H. Howard and I. Abraham, Raft does not Guarantee Liveness in the face of Network Faults, 2020"
notes: |-
  A run passes if the cluster makes progress during the fault, within 20 times the maximum election
  timeout. In cases where the leader should keep its role, a run passes if it does. Every run of a
  case must have the expected outcome. For plain Raft under quorum loss, the authors' table and their
  artifact disagree.

  According to the paper, plain Raft makes no progress in the chained case. The servers at the two
  ends depose each other as long as their logs are equal, which is true without clients.

  With clients, as in the original experiment, the simulation does not confirm that result. Each new
  leader appends an entry that the other end lacks, so the other end can depose it but cannot win. The
  middle server eventually wins and stays leader. The table shows how often that happens within 12 s.
runs: 200
cases:
  - name: quorum loss, plain Raft
    scenario: ../../../scenarios/papers/quorum-loss.yaml
    set: {cluster.raft.pre_vote: false, cluster.raft.check_quorum: false}
    holds: reported
  - name: quorum loss, PreVote and CheckQuorum
    scenario: ../../../scenarios/papers/quorum-loss.yaml
    holds: true
  - name: constrained election, plain Raft
    scenario: ../../../scenarios/papers/unsolved/constrained-election.yaml
    set: {cluster.raft.pre_vote: false, cluster.raft.check_quorum: false}
    holds: false
  - name: constrained election, PreVote and CheckQuorum
    scenario: ../../../scenarios/papers/unsolved/constrained-election.yaml
    holds: false
  - name: chained, plain Raft, no clients
    scenario: ../../../scenarios/papers/chained.yaml
    set: {cluster.raft.pre_vote: false, cluster.raft.check_quorum: false}
    holds: false
  - name: chained, plain Raft, clients
    scenario: ../../../scenarios/papers/chained.yaml
    set: {cluster.raft.pre_vote: false, cluster.raft.check_quorum: false, cluster.raft.replicate: true, workload: {clients: 2, rate: 100/s, mix: {put: 100%}, timeout: 1s, start: 1s, stop: 17s}}
    holds: reported
  - name: chained, PreVote and CheckQuorum
    scenario: ../../../scenarios/papers/chained.yaml
    holds: true
  - name: two on the edge, plain Raft
    scenario: ../../../scenarios/papers/two-on-the-edge.yaml
    set: {cluster.raft.pre_vote: false}
    holds: false
  - name: two on the edge, PreVote
    scenario: ../../../scenarios/papers/two-on-the-edge.yaml
    holds: true
  - name: leader on the edge, PreVote
    scenario: ../../../scenarios/papers/leader-on-the-edge.yaml
    set: {cluster.raft.check_quorum: false}
    holds: false
  - name: leader on the edge, PreVote and CheckQuorum
    scenario: ../../../scenarios/papers/leader-on-the-edge.yaml
    holds: true
