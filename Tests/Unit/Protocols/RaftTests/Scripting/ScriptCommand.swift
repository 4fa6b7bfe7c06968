import FaultlinePrimitives
import FaultlineRaft

/// A parsed script command: its precondition and its action.
struct ScriptCommand {
  enum Condition {
    case none
    case isUp(Int)
    case isDown(Int)
    /// The command requires the server with this index to have a disk write in progress.
    case isWriting(Int)
    case areInFlight([UInt64])
  }

  /// The maximum number of messages in flight. If there are more, the script must drop some before it can continue.
  private static let networkLimit = 20_000

  var condition = Condition.none
  /// Whether the command is allowed when the in-flight messages exceed `networkLimit`.
  var ignoresLimit = false
  let perform: (inout ScriptedCluster) -> Void

  static let keywords = [
    "add", "tick", "timeout", "campaign", "heartbeat", "propose", "replicate", "batching", "read", "lease-read",
    "snapshot", "change", "hand-over",
    "deliver", "drop", "duplicate", "hold", "release", "reorder", "corrupt", "crash", "restart", "disks", "write",
    "fail-write",
    "cut", "heal", "disconnect", "stabilise", "show", "report", "new",
  ]

  /// Parses a line. Returns nil if it is blank or a comment.
  ///
  /// - Throws: if the line is invalid, or the command is impossible now.
  static func parse(_ line: String, for scriptedCluster: ScriptedCluster) throws(ScriptError) -> ScriptCommand? {
    var reader = try LineReader(line, nodes: scriptedCluster.servers.count)
    guard !reader.isAtEnd else { return nil }
    let word = reader.next
    guard word.kind == .word, keywords.contains(word.text) else {
      throw ScriptError(at: word, expected: "a command: \(LineReader.list(keywords))", of: keywords)
    }
    switch word.text {
    case "add":
      guard scriptedCluster.servers.isEmpty else {
        throw ScriptError(word.column, "found a second cluster, expected one; use 'new' to reset the cluster")
      }
    case "new", "report", "batching", "disks": break
    default:
      guard !scriptedCluster.servers.isEmpty else {
        throw ScriptError(at: word, expected: "'add nodes COUNT' before anything else")
      }
    }
    _ = reader.take()
    let command = try command(word.text, &reader, scriptedCluster)
    try reader.end()
    if let reason = command.rejectionReason(on: scriptedCluster) { throw ScriptError(word.column, reason) }
    return command
  }

  private func rejectionReason(on scriptedCluster: ScriptedCluster) -> String? {
    switch condition {
    case .none: break
    case .isUp(let node), .isWriting(let node):
      if !scriptedCluster.servers[node].isUp {
        return "\(TranscriptText.node(node)) is down, expected a running node"
      }
      if case .isWriting = condition, scriptedCluster.servers[node].writes.isEmpty {
        return "\(TranscriptText.node(node)) has no write in flight"
          + (scriptedCluster.completesWritesImmediately
            ? "; use 'disks manual' to control when writes complete" : "")
      }
    case .isDown(let node):
      if scriptedCluster.servers[node].isUp {
        return "\(TranscriptText.node(node)) is up, expected a node that has crashed"
      }
    case .areInFlight(let numbers):
      let known = Set(scriptedCluster.network.map(\.number))
      if let number = numbers.first(where: { !known.contains($0) }) { return "no message m\(number) is in flight" }
    }
    guard !ignoresLimit, scriptedCluster.network.count > Self.networkLimit else { return nil }
    return
      "\(scriptedCluster.network.count) messages are in flight, expected at most \(Self.networkLimit); drop some first"
  }

  // MARK: Commands

  private static func command(
    _ word: String, _ reader: inout LineReader, _ scriptedCluster: ScriptedCluster
  ) throws(ScriptError) -> ScriptCommand {
    switch word {
    case "add":
      let settings = try reader.cluster()
      return ScriptCommand(ignoresLimit: true) { $0.add(settings.servers()) }
    case "new": return ScriptCommand(ignoresLimit: true) { $0 = ScriptedCluster() }
    case "report":
      let isTerse = try reader.choice(["outcomes", "everything"]) == "outcomes"
      return ScriptCommand { $0.isTerse = isTerse }
    case "show": return try show(&reader)

    case "tick":
      let length = try reader.duration(upTo: .seconds(10), "a duration")
      let node = reader.isAtEnd ? nil : try reader.node()
      return ScriptCommand { $0.tick(length, node: node) }
    case "timeout":
      let node = try reader.node()
      let token = reader.next
      let length = try reader.duration(upTo: .seconds(1_000), "a duration")
      let timing = scriptedCluster.servers[node].raft.rules.timing
      guard length >= timing.minElectionTimeout, length < timing.maxElectionTimeout else {
        let range =
          "\(TranscriptText.duration(timing.minElectionTimeout)) to below \(TranscriptText.duration(timing.maxElectionTimeout))"
        throw ScriptError(at: token, expected: "a timeout in the cluster's range, \(range)")
      }
      return ScriptCommand { $0.servers[node].timeout = length }
    case "campaign": return try forServer(&reader) { $0.campaign($1) }
    case "heartbeat": return try forServer(&reader) { $0.heartbeat($1) }
    case "stabilise":
      return ScriptCommand { if !$0.stabilize() { $0.emit("the cluster did not become idle") } }

    case "propose":
      let node = try reader.node()
      var texts: [String] = []
      repeat {
        let token = reader.take()
        guard token.kind == .quoted || token.kind == .word, !token.text.isEmpty else {
          throw ScriptError(at: token, expected: "a non-empty log command such as \"x=1\"")
        }
        texts.append(token.text)
      } while !reader.isAtEnd
      return ScriptCommand(condition: .isUp(node)) { $0.propose(texts, to: node) }
    case "replicate":
      return try forServer(&reader) { scriptedCluster, node in
        scriptedCluster.step(node) { $0.replicate(at: $1, &$2) }
      }
    case "batching":
      let isOn = try reader.choice(["on", "off"]) == "on"
      return ScriptCommand { $0.batching = isOn }
    case "read": return try forServer(&reader) { $0.read($1) }
    case "lease-read": return try forServer(&reader) { $0.leaseRead($1) }
    case "snapshot": return try forServer(&reader) { $0.takeSnapshot($1) }
    case "change":
      let node = try reader.node()
      let change = try change(&reader)
      return ScriptCommand(condition: .isUp(node)) { $0.change(change, at: node) }
    case "hand-over":
      let node = try reader.node()
      var successor: Int?
      if !reader.isAtEnd {
        _ = try reader.choice(["to"])
        successor = try reader.node()
      }
      return ScriptCommand(condition: .isUp(node)) { $0.transferLeadership(from: node, to: successor) }

    case "deliver": return try forMessages(&reader) { $0.deliver($1) }
    case "drop": return try forMessages(&reader, ignoresLimit: true) { $0.drop($1) }
    case "duplicate": return try forMessages(&reader) { $0.duplicate($1) }
    case "hold": return try forMessages(&reader) { $0.setHeld(true, $1) }
    case "release": return try forMessages(&reader) { $0.setHeld(false, $1) }
    case "reorder": return try forMessages(&reader) { $0.reorder($1) }
    case "corrupt": return try forMessages(&reader) { $0.corrupt($1) }
    case "cut": return try cut(&reader)
    case "heal": return ScriptCommand { $0.cuts = [] }
    case "disconnect":
      let first = try reader.node()
      let token = reader.next
      let second = try reader.node()
      guard first != second else { throw ScriptError(at: token, expected: "another node") }
      return ScriptCommand { $0.disconnect(first, second) }

    case "crash":
      let node = try reader.node()
      let keepsLog = !reader.isAtEnd
      if keepsLog { _ = try reader.choice(["keeping-log"]) }
      return ScriptCommand(condition: .isUp(node), ignoresLimit: true) { $0.crash(node, keepsLog: keepsLog) }
    case "restart":
      let node = try reader.node()
      return ScriptCommand(condition: .isDown(node)) { $0.restart(node) }
    case "disks":
      let isPrompt = try reader.choice(["manual", "prompt"]) == "prompt"
      return ScriptCommand { $0.setDisks(isPrompt: isPrompt) }
    case "write":
      let node = try reader.node()
      var count = 1
      if reader.next.text == "all" {
        _ = reader.take()
        count = 1_000
      } else if !reader.isAtEnd {
        count = try reader.count(1...1_000, of: "a count of writes or all")
      }
      return ScriptCommand(condition: .isWriting(node)) { scriptedCluster in
        for _ in 0..<count where !scriptedCluster.servers[node].writes.isEmpty { scriptedCluster.finishWrite(node) }
      }
    case "fail-write":
      let node = try reader.node()
      return ScriptCommand(condition: .isWriting(node)) { scriptedCluster in
        scriptedCluster.emit(
          "\(TranscriptText.node(node))'s write \(scriptedCluster.servers[node].writes[0].number) fails, and with it the node"
        )
        scriptedCluster.crash(node, keepsLog: false)
      }
    default: preconditionFailure("'\(word)' is listed as a command but not implemented")
    }
  }

  /// Parses a command whose only argument is a running server.
  private static func forServer(
    _ reader: inout LineReader, _ perform: @escaping (inout ScriptedCluster, Int) -> Void
  ) throws(ScriptError) -> ScriptCommand {
    let node = try reader.node()
    return ScriptCommand(condition: .isUp(node)) { perform(&$0, node) }
  }

  private static func forMessages(
    _ reader: inout LineReader, ignoresLimit: Bool = false,
    _ perform: @escaping (inout ScriptedCluster, Selection) -> Void
  ) throws(ScriptError) -> ScriptCommand {
    let selection = try reader.selection()
    return ScriptCommand(condition: .areInFlight(selection.numbers), ignoresLimit: ignoresLimit) {
      perform(&$0, selection)
    }
  }

  /// Parses `add n4 n5 learn n6 remove n1`, or `abandon`.
  private static func change(_ reader: inout LineReader) throws(ScriptError) -> MembershipChange {
    let keywords = ["add", "learn", "remove"]
    var word = try reader.choice(keywords + ["abandon"])
    if word == "abandon" { return .abandon }
    var nodes: [String: [NodeID]] = [:]
    repeat {
      repeat { nodes[word, default: []].append(NodeID(UInt32(try reader.node()))) } while reader.isNode(reader.next)
      if !reader.isAtEnd { word = try reader.choice(keywords) }
    } while !reader.isAtEnd
    return .become(adding: nodes["add"] ?? [], learning: nodes["learn"] ?? [], removing: nodes["remove"] ?? [])
  }

  private static func show(_ reader: inout LineReader) throws(ScriptError) -> ScriptCommand {
    let token = reader.next
    if reader.isAtEnd || reader.isNode(token) {
      let node = reader.isAtEnd ? nil : try reader.node()
      return ScriptCommand(ignoresLimit: true) { $0.show(node) }
    }
    guard let word = try? reader.choice(["log", "network"]) else {
      throw ScriptError(at: token, expected: "a node, log or network", of: ["log", "network"])
    }
    if word == "network" { return ScriptCommand(ignoresLimit: true) { $0.showNetwork() } }
    let node = reader.isAtEnd ? nil : try reader.node()
    return ScriptCommand(ignoresLimit: true) { $0.showLog(node) }
  }

  /// Parses `n1 n2 | n3`, which separates groups, or `n1 -> n2 n3`, which cuts one direction only.
  private static func cut(_ reader: inout LineReader) throws(ScriptError) -> ScriptCommand {
    var groups: [[Int]] = [[]]
    var isOneWay = false
    var seen: Set<Int> = []
    while !reader.isAtEnd {
      let token = reader.next
      if !groups[groups.count - 1].isEmpty, !isOneWay, reader.takeSign("|") {
        groups.append([])
      } else if groups.count == 1, !groups[0].isEmpty, reader.takeSign("->") {
        isOneWay = true
        groups.append([])
      } else if groups[groups.count - 1].isEmpty || reader.isNode(token) {
        let node = try reader.node()
        guard seen.insert(node).inserted else { throw ScriptError(at: token, expected: "each node once") }
        groups[groups.count - 1].append(node)
      } else {
        throw ScriptError(at: token, expected: isOneWay ? "a node" : "a node, '|' or the end of the line")
      }
    }
    // A single group is separated from all other nodes.
    if groups.count == 1 { groups.append((0..<reader.nodes).filter { !seen.contains($0) }) }
    guard groups.allSatisfy({ !$0.isEmpty }) else {
      throw ScriptError(at: reader.next, expected: "nodes on both sides, such as n1 | n2 n3")
    }
    return ScriptCommand { $0.cut(groups, isOneWay: isOneWay) }
  }
}
