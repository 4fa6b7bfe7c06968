import FaultlineConfiguration
import FaultlineEngine
import FaultlinePrimitives
import FaultlineRaft
import FaultlineRaftChecking
import FaultlineScenarios

/// The keys of `initial_state`, which describes what the servers have stored when the run begins.
extension RaftSettings.Begin {
  static func keys(_ nodes: [String]) -> Section<Self> {
    let stored = nodeKeys(nodes)
    return Section(
      "The servers' stored state at the start of the run.", Self(),
      keys: {
        stored.keys
        Key<Self>("leader", \.leader, .node(nodes), "The server that starts an election as soon as the run begins.")
      }, check: stored.check)
  }

  /// Returns the keys that describe the disk of one node.
  static func nodeKeys(_ nodes: [String]) -> Section<Self> {
    Section("The server's stored state at the start of the run.", Self()) {
      Key("term", \.term, .integer(0...1_000_000_000), "The initial term of every server and of its log entries.")
        .otherwise("`1` with entries, otherwise `0`")
      Key(
        "log", \.logs, .logs(nodes),
        "The initial log length: one number for all servers, a list with one number per server, or `shuffled` (lengths 1, 2, 3 and so on, assigned at random)."
      )
    } check: { begin, fields throws(ScenarioError) in
      if fields.optional("term") == nil, begin.logs != .same(0) { begin.term = max(begin.term, 1) }
      guard begin.term == 0, begin.logs != .same(0) else { return }
      throw ScenarioError(
        at: fields.location, "\(fields.name): found log entries with term 0; expected a 'term' of at least 1")
    }
  }

  /// Rejects a `leader` that could not win an election.
  ///
  /// - Parameter voters: the voters at the beginning of the run.
  func validateLeader(_ field: Field, _ voters: [NodeID], _ quorums: (any QuorumSystem)?) throws(ScenarioError) {
    guard let leader else { return }
    guard voters.contains(leader) else { throw field.mismatch(expected: "one of 'voters'") }
    switch logs {
    case .same: break
    case .shuffled: throw field.mismatch(expected: "no leader: with 'log: shuffled' it may have the shortest log")
    case .each(let lengths):
      let covered = voters.filter { lengths[$0.index] <= lengths[leader.index] }
      let isMajority = covered.count >= Quorum.majority(of: voters.count)
      guard quorums?.isQuorum(covered, of: voters, for: .election) ?? isMajority else {
        throw field.mismatch(
          expected: "a node that can win the election, with a log at least as long as the logs of a majority")
      }
    }
  }
}

extension Format<RaftSettings.Begin> {
  static func begin(_ nodes: [String]) -> Format { RaftSettings.Begin.keys(nodes).format }
}

extension Format<NodeID> {
  /// Returns the format for a value that names exactly one node.
  static func node(_ names: [String]) -> Format {
    Format(
      read: { field throws(ScenarioError) in
        let found = try Hosts(nodes: names).hosts(field, nodesOnly: true)
        guard found.count == 1 else { throw field.mismatch(expected: "one node") }
        return found[0]
      },
      write: { Tree.word(names[$0.index]) }, schema: ["type": "string"])
  }
}

extension Format<RaftSettings.Begin.Logs> {
  fileprivate static func logs(_ nodes: [String]) -> Format {
    let limit = RaftSettings.Begin.maxEntries
    let count = Format<Int>.integer(0...limit)
    return Format(
      read: { field throws(ScenarioError) in
        if case .list(let lengths) = field.value.content {
          guard lengths.count == nodes.count else {
            throw field.error(
              "found \(HumanFormat.count(UInt64(lengths.count), "length")); expected one for each of the "
                + HumanFormat.count(UInt64(nodes.count), "node"))
          }
          var counts: [Int] = []
          for length in lengths { counts.append(try count.read(field.element(length))) }
          try validateTotal(counts.reduce(0, +), field)
          return .each(counts)
        }
        if case .text("shuffled", _) = field.value.content { return .shuffled }
        guard let each = try? count.read(field) else {
          throw field.mismatch(
            expected: "a number of entries up to \(limit), a list with one for each node, or 'shuffled'")
        }
        try validateTotal(each * nodes.count, field)
        return .same(each)
      },
      write: { logs in
        switch logs {
        case .same(let count): .number(count)
        case .each(let counts): Tree.list(counts.map { .number($0) })
        case .shuffled: .plain("shuffled")
        }
      }, schema: ["anyOf": [count.schema, ["type": "array", "items": count.schema], ["const": "shuffled"]]])
  }

  private static func validateTotal(_ entries: Int, _ field: Field) throws(ScenarioError) {
    let limit = RaftSettings.Begin.maxTotalEntries
    guard entries <= limit else { throw field.mismatch(expected: "at most \(limit) entries across all nodes") }
  }
}

// MARK: - Elections

extension ElectionMeasure {
  static let keys = Section("How the start and end of an election are measured.", ElectionMeasure()) {
    Key(
      "from", \.from, .word,
      "The event that starts a measured election: the first `candidacy`, or the `loss` of the leader.")
    Key(
      "until", \.until, .word,
      "The event that ends a measured election: `elected` (a leader is elected), `heard` (all live "
        + "servers have heard from the new leader) or `stable` (a leader is elected and later proves stable)."
    )
    Key(
      "heartbeats", \.heartbeats, .integer(0...1_000_000),
      "The number of heartbeat intervals after which a new leader counts as stable. Requires `until: stable`."
    ).written { $0.until == .stable }
  } check: { measure, fields throws(ScenarioError) in
    guard measure.until != .stable, let heartbeats = fields.optional("heartbeats") else { return }
    throw ScenarioError(
      at: heartbeats.keyLocation, "\(heartbeats.name) only applies to stable leadership; set 'until: stable'")
  }
}

extension RaftSettings {
  package static let measureKeys: Section<RaftSettings>? = Section(
    "Settings that control how measures are computed.", RaftSettings()
  ) {
    Key("election", \.election, ElectionMeasure.keys.format, ElectionMeasure.keys.explanation)
      .written { $0.election != ElectionMeasure() }
    ServiceScoring.keys.map { $0.within(\RaftSettings.scoring) }
  }
}
