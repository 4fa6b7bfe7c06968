extension HostileInput {
  private static func begin(_ begin: String) -> String { cluster("{nodes: 3, raft: {initial_state: \(begin)}}") }

  /// Scenarios with an invalid initial state or invalid measures.
  static let beginnings: [HostileInput] = [
    .init(
      "a log length for too few nodes",
      begin("{log: [1, 2]}"),
      "4:49: cluster.raft.initial_state.log: found 2\u{A0}lengths; expected one for each of the 3\u{A0}nodes"),
    .init(
      "an unknown word for the log",
      begin("{log: mixed}"),
      "4:49: cluster.raft.initial_state.log: found 'mixed'; expected a number of entries up to 1000000, a list with one for each node, or 'shuffled'"
    ),
    .init(
      "log entries without a term",
      begin("{term: 0, log: 5}"),
      "4:43: cluster.raft.initial_state: found log entries with term 0; expected a 'term' of at least 1"),
    .init(
      "two initial leaders",
      begin("{leader: [n1, n2]}"),
      "4:52: cluster.raft.initial_state.leader: found a list; expected one node"),
    .init(
      "a leader that does not vote",
      cluster("{nodes: 3, raft: {voters: [n2, n3], initial_state: {leader: n1}}}"),
      "4:70: cluster.raft.initial_state.leader: found 'n1'; expected one of 'voters'"),
    .init(
      "a leader that nobody votes for",
      begin("{log: [1, 2, 2], leader: n1}"),
      "4:68: cluster.raft.initial_state.leader: found 'n1'; expected a node that can win the election, with a log at least as long as the logs of a majority"
    ),
    .init(
      "an initial leader with shuffled logs",
      begin("{log: shuffled, leader: n1}"),
      "4:67: cluster.raft.initial_state.leader: found 'n1'; expected no leader: with 'log: shuffled' it may have the shortest log"
    ),
    .init(
      "more entries than memory has room for",
      "faultline: 1\nname: a\nduration: 40s\ncluster: {nodes: 100, raft: {initial_state: {log: 1000000}}}\nexpect: [safety]\n",
      "4:51: cluster.raft.initial_state.log: found '1000000'; expected at most 10000000 entries across all nodes"),
    .init(
      "a candidate timeout of zero",
      cluster("{nodes: 3, raft: {candidate_timeout: 0ms..5ms}}"),
      "4:47: cluster.raft.candidate_timeout: found '0ms..5ms'; expected a range that begins above 0"),
    .init(
      "lease reads without leader stickiness",
      "faultline: 1\nname: a\nduration: 40s\ncluster: {nodes: 3, raft: {leader_stickiness: false}}\n"
        + "workload: {clients: 1, rate: 1/s, reads: lease}\nexpect: [safety]\n",
      "5:42: workload.reads: lease reads require 'check_quorum' and 'leader_stickiness', but one is off; expected both on, or another read mode"
    ),
    .init(
      "a number of heartbeats without a stable leader",
      section("measures: {election: {heartbeats: 3}}\n"),
      "5:23: measures.election.heartbeats only applies to stable leadership; set 'until: stable'"),
    .init(
      "an unknown end of an election",
      section("measures: {election: {until: led}}\n"),
      "5:30: measures.election.until: found 'led'; expected elected, heard or stable"),
    .init(
      "elections among gossips",
      "faultline: 1\nname: a\nduration: 40s\ncluster: {nodes: 5, program: gossip}\n"
        + "measures: {election: {from: loss}}\nexpect: [{measure: messages_sent, at_most: 5}]\n",
      "5:1: measures: the program 'gossip' has no configurable measures"),
  ]
}
