import FaultlineLanguage
import FaultlinePrimitives
import FaultlineRaft
import FaultlineWorld

/// The keys of `begin`, which describes what the servers have stored when the run begins.
extension RaftSettings.Begin {
  static func keys(_ nodes: [String]) -> Section<RaftSettings.Begin> {
    Section("What the servers have stored when the run begins.", RaftSettings.Begin()) {
      Key("term", \.term, .integer(0...1_000_000_000), "The term of each server and of all entries.")
        .otherwise("`1` with entries, otherwise `0`")
      Key(
        "log", \.logs, .logs(nodes),
        "The number of log entries of every server, a list with one number for each, or `shuffled`: 1, 2, 3 and so on, in random order."
      )
      Key("leader", \.leader, .node(nodes), "The server that starts an election as soon as the run begins.")
    } check: { begin, fields throws(ScenarioError) in
      if fields.optional("term") == nil, begin.logs != .same(0) { begin.term = 1 }
      guard begin.term == 0, begin.logs != .same(0) else { return }
      throw ScenarioError(
        at: fields.place, "\(fields.name): entries have a term; expected a 'term' of at least 1")
    }
  }

  /// Rejects a `leader` that could not win an election.
  ///
  /// - Parameter voters: the voters at the beginning of the run.
  func refuseHopeless(_ field: Field, _ voters: [NodeID]) throws(ScenarioError) {
    guard let leader else { return }
    guard voters.contains(leader) else { throw field.mismatch(expected: "one of 'voters'") }
    switch logs {
    case .same: break
    case .shuffled: throw field.mismatch(expected: "no leader: with 'log: shuffled' it may have the shortest log")
    case .each(let lengths):
      let covered = voters.count { lengths[$0.index] <= lengths[leader.index] }
      guard covered >= Quorum.majority(of: voters.count) else {
        throw field.mismatch(
          expected: "a node whose log is as long as those of a majority: nobody else could vote for it")
      }
    }
  }
}

extension Format<RaftSettings.Begin> {
  static func begin(_ nodes: [String]) -> Format { RaftSettings.Begin.keys(nodes).format }
}

extension Format<NodeID> {
  /// The name of one node.
  static func node(_ names: [String]) -> Format {
    Format(
      read: { field throws(ScenarioError) in
        let found = try Hosts(nodes: names).hosts(field, nodesOnly: true)
        guard found.count == 1 else { throw field.mismatch(expected: "one node") }
        return found[0]
      },
      write: { Spelling.word(names[$0.index]) }, schema: ["type": "string"])
  }
}

extension Format<RaftSettings.Begin.Logs> {
  fileprivate static func logs(_ nodes: [String]) -> Format {
    let most = RaftSettings.Begin.mostEntries
    let count = Format<Int>.integer(0...most)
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
          try refuseMuch(counts.reduce(0, +), field)
          return .each(counts)
        }
        if case .text("shuffled", _) = field.value.content { return .shuffled }
        guard let each = try? count.read(field) else {
          throw field.mismatch(
            expected: "a number of entries up to \(most), a list with one for each node, or 'shuffled'")
        }
        try refuseMuch(each * nodes.count, field)
        return .same(each)
      },
      write: { logs in
        switch logs {
        case .same(let count): "\(count)"
        case .each(let counts): Spelling.list(counts.map { "\($0)" })
        case .shuffled: "shuffled"
        }
      },
      schema: ["anyOf": [count.schema, ["type": "array", "items": count.schema], ["const": "shuffled"]]])
  }

  private static func refuseMuch(_ entries: Int, _ field: Field) throws(ScenarioError) {
    let most = RaftSettings.Begin.mostEntriesInAll
    guard entries <= most else { throw field.mismatch(expected: "at most \(most) entries over all nodes") }
  }
}

// MARK: - Elections

extension RaftSettings.ElectionMeasure {
  static let keys = Section("When an election begins and ends.", RaftSettings.ElectionMeasure()) {
    Key(
      "from", \.from, .word,
      "An election begins when the first server campaigns (`candidacy`), or when the leader is lost (`loss`).")
    Key(
      "until", \.until, .word,
      "An election ends when a leader is `elected`, when all live servers have `heard` from it, or when its leadership is `stable`."
    )
    Key(
      "heartbeats", \.heartbeats, .integer(0...1_000_000),
      "With `stable`, a new leader must lead for more than this number of heartbeat intervals."
    ).written { $0.until == .stable }
  } check: { measure, fields throws(ScenarioError) in
    guard measure.until != .stable, let heartbeats = fields.optional("heartbeats") else { return }
    throw ScenarioError(
      at: heartbeats.keyPlace, "\(heartbeats.name) says how long a leader lasts; expected 'until: stable'")
  }
}

extension RaftSettings {
  package static let measureKeys: Section<RaftSettings>? = Section("The definitions of measures.", RaftSettings()) {
    Key("election", \.election, ElectionMeasure.keys.format, ElectionMeasure.keys.explanation)
      .written { $0.election != ElectionMeasure() }
  }
}
