import FaultlinePrimitives
import FaultlineRaft

/// Parses `add nodes COUNT key=value …`.
extension LineReader {
  private static let keys = [
    "pre-vote", "check-quorum", "leader-stickiness", "election", "heartbeat", "clock-error", "batch", "batch-bytes",
    "in-flight", "in-flight-bytes", "queue", "queue-bytes", "reads", "trailing", "piece", "snapshot-in-flight",
    "voters", "log", "term", "vote",
  ]

  mutating func cluster() throws(ScriptError) -> ClusterSettings {
    if next.text == "node" { _ = take() } else { _ = try choice(["nodes"]) }
    let count = try count(1...25, of: "a node count")
    // Extensions of the Raft paper are off by default.
    var settings = ClusterSettings(count: count, rules: .paper)
    settings.rules.limits.trailing = 0
    let beginning = next
    var election = (low: Nanoseconds.milliseconds(150), high: Nanoseconds.milliseconds(300))
    var heartbeat = Nanoseconds.milliseconds(50)
    var stickiness: Bool?
    var positions: (election: Token?, heartbeat: Token?)
    while !isAtEnd {
      let token = take()
      let (key, value) = try Self.pair(token)
      switch key.text {
      case "election":
        election = try Self.range(value)
        positions.election = token
      case "heartbeat":
        guard let length = Self.duration(value.text), length >= .milliseconds(1) else {
          throw ScriptError(at: value, expected: "a duration such as 50ms, at least 1ms")
        }
        heartbeat = length
        positions.heartbeat = token
      case "leader-stickiness": stickiness = try Self.isOn(value)
      default: try Self.set(key, value, &settings)
      }
    }
    // The default is the value of `check-quorum`, which may come later in the line.
    settings.rules.leaderStickiness = stickiness ?? settings.rules.checkQuorum
    do throws(InvalidTiming) {
      settings.rules.timing = try Timing(electionTimeout: election.low, election.high, heartbeat: heartbeat)
    } catch {
      throw ScriptError((positions.heartbeat ?? positions.election ?? beginning).column, error.detail)
    }
    if let reason = settings.invalidStateReason {
      throw ScriptError(beginning.column, "invalid initial Raft state: \(reason)")
    }
    return settings
  }

  /// Splits a `key=value` token into two tokens, preserving their columns for error messages.
  private static func pair(_ token: Token) throws(ScriptError) -> (key: Token, value: Token) {
    guard token.kind == .word, let equals = token.text.firstIndex(of: "="), equals != token.text.startIndex else {
      throw ScriptError(at: token, expected: "a setting such as pre-vote=off or n2.log=1,1,2", of: keys)
    }
    return (token.part(token.text[..<equals]), token.part(token.text[equals...].dropFirst()))
  }

  private static func range(_ value: Token) throws(ScriptError) -> (Nanoseconds, Nanoseconds) {
    let text = value.text
    if let dots = text.indices.first(where: { text[$0...].hasPrefix("..") }),
      let low = duration(text[..<dots]), let high = duration(text[dots...].dropFirst(2)), low < high
    {
      return (low, high)
    }
    throw ScriptError(at: value, expected: "a range of durations such as 150ms..300ms, lower bound first")
  }

  private static func set(_ key: Token, _ value: Token, _ settings: inout ClusterSettings) throws(ScriptError) {
    switch key.text {
    case "pre-vote": settings.rules.preVote = try isOn(value)
    case "check-quorum": settings.rules.checkQuorum = try isOn(value)
    case "clock-error": settings.rules.clockError = Int64(try number(value, 0...999_999))
    case "batch": settings.rules.limits.entriesPerMessage = try number(value, 1...1_000_000)
    case "batch-bytes": settings.rules.limits.bytesPerMessage = try number(value, 1...100_000_000)
    case "in-flight": settings.rules.limits.entriesInFlight = try number(value, 1...1_000_000)
    case "in-flight-bytes": settings.rules.limits.bytesInFlight = try number(value, 1...100_000_000)
    case "queue": settings.rules.limits.entriesUncommitted = try number(value, 1...1_000_000)
    case "queue-bytes": settings.rules.limits.bytesUncommitted = try number(value, 1...100_000_000)
    case "reads": settings.rules.limits.reads = try number(value, 1...1_000_000)
    case "voters": settings.voters = try number(value, 1...settings.count)
    case "trailing": settings.rules.limits.trailing = try number(value, 0...1_000_000)
    case "piece": settings.rules.limits.snapshotChunkBytes = try number(value, 1...100_000_000)
    case "snapshot-in-flight": settings.rules.limits.snapshotBytesInFlight = try number(value, 1...100_000_000)
    case "log", "term", "vote": try set(key.text, value, nodes: settings.count, &settings.common)
    default:
      let parts = key.text.split(separator: ".", maxSplits: 1, omittingEmptySubsequences: false).map(key.part)
      guard parts.count == 2 else { throw ScriptError(at: key, expected: "a setting: \(list(keys))", of: keys) }
      guard let node = node(parts[0].text, nodes: settings.count) else {
        throw ScriptError(at: parts[0], expected: "a node, n1 to n\(settings.count)")
      }
      let disk = ["log", "term", "vote"]
      guard disk.contains(parts[1].text) else { throw ScriptError(at: parts[1], expected: list(disk), of: disk) }
      try set(parts[1].text, value, nodes: settings.count, &settings.disks[node])
    }
  }

  private static func set(
    _ key: String, _ value: Token, nodes: Int, _ disk: inout ClusterSettings.Disk
  ) throws(ScriptError) {
    switch key {
    case "log":
      if value.text == "none" {
        disk.log = []
        return
      }
      let parts = value.text.split(separator: ",", omittingEmptySubsequences: false).map { parseNumber($0) }
      guard parts.count <= 10_000, !parts.contains(nil) else {
        throw ScriptError(at: value, expected: "the terms of entries such as 1,1,2, or none")
      }
      disk.log = parts.compactMap { $0 }
    case "term": disk.term = Term(try number(value, 0...999_999_999))
    default:
      if value.text == "none" {
        disk.vote = .some(nil)
      } else if let node = node(value.text, nodes: nodes) {
        disk.vote = .some(node)
      } else {
        throw ScriptError(at: value, expected: "a node, n1 to n\(nodes), or none")
      }
    }
  }

  private static func isOn(_ value: Token) throws(ScriptError) -> Bool {
    guard value.text == "on" || value.text == "off" else { throw ScriptError(at: value, expected: "on or off") }
    return value.text == "on"
  }

  private static func number(_ value: Token, _ range: ClosedRange<Int>) throws(ScriptError) -> Int {
    guard let number = parseNumber(value.text), range.contains(Int(number)) else {
      throw ScriptError(at: value, expected: "a number from \(range.lowerBound) to \(range.upperBound)")
    }
    return Int(number)
  }
}
