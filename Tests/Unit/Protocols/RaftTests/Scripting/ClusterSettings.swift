import FaultlinePrimitives
import FaultlineRaft

/// The settings of `add nodes`: the servers, their rules, and what is stored on their disks.
struct ClusterSettings: Hashable, Sendable {
  struct Disk: Hashable, Sendable {
    var log: [Term]?
    var term: Term?
    /// The server's stored vote: nil if the script does not specify it, and `.some(nil)` if the script says that
    /// the server has not voted.
    var vote: Int??
  }

  var count: Int
  /// The number of initial voters, counted from the first server. The remaining servers start as non-members.
  var voters: Int
  var rules: Rules
  var common = Disk()
  var disks: [Disk]

  init(count: Int, rules: Rules) {
    self.count = count
    voters = count
    self.rules = rules
    disks = Array(repeating: Disk(), count: count)
  }

  func log(of node: Int) -> [Term] { disks[node].log ?? common.log ?? [] }

  func vote(of node: Int) -> Int? { disks[node].vote ?? common.vote ?? nil }

  /// Returns the term that a node has stored at the start of the script. If the script does not set it, this is the
  /// highest term in any node's log.
  func term(of node: Int) -> Term {
    disks[node].term ?? common.term ?? (0..<count).compactMap { log(of: $0).last }.max() ?? 0
  }

  /// The reason that a correct Raft cluster could never reach the configured disk state, or nil if it could.
  var invalidStateReason: String? {
    for node in 0..<count {
      let log = log(of: node)
      let name = TranscriptText.node(node)
      if log.contains(0) || zip(log, log.dropFirst()).contains(where: { $0 > $1 }) {
        return "\(name)'s log has invalid terms; terms must be at least 1 and never decrease"
      }
      if let last = log.last, last > term(of: node) {
        return "\(name) is in term \(term(of: node)), behind its log's last term \(last)"
      }
      if term(of: node) == 0, vote(of: node) != nil { return "\(name) has voted in term 0, which has no election" }
    }
    return logMatchingViolation ?? secondElection
  }

  private var logMatchingViolation: String? {
    for left in 0..<count {
      for right in 0..<left {
        let mine = log(of: left)
        let other = log(of: right)
        guard let last = zip(mine, other).enumerated().filter({ $1.0 == $1.1 }).last?.offset else { continue }
        if mine[...last] != other[...last] {
          return
            "\(TranscriptText.node(right)) and \(TranscriptText.node(left)) agree at index \(last + 1) but not before it"
        }
      }
    }
    return nil
  }

  /// A description of a term in which the initial state would allow a second leader, or nil if there is none. Any
  /// term that appears in a log has already had a leader, so the stored terms and votes must not allow another
  /// election in that term.
  private var secondElection: String? {
    for term in Set((0..<count).flatMap { log(of: $0) }).sorted() {
      let behind = (0..<voters).count { self.term(of: $0) < term }
      let free = (0..<voters).count { self.term(of: $0) == term && vote(of: $0) == nil }
      if behind > 0, behind + free > voters / 2 {
        return "term \(term) appears in a log, but a majority could still elect a second leader in that term"
      }
    }
    return nil
  }

  /// Returns a node's initial log entries. Entries with the same index and term are identical on all nodes.
  func entries(of node: Int) -> ContiguousArray<Entry> {
    ContiguousArray(log(of: node).enumerated().map { Entry(term: $1, command: Array("\($0 + 1):\($1)".utf8)) })
  }

  func servers() -> [ScriptedServer] {
    let members = (0..<voters).map { NodeID(UInt32($0)) }
    let timing = rules.timing
    let step = (timing.maxElectionTimeout - timing.minElectionTimeout) / Int64(count)
    return (0..<count).map { node in
      let state = HardState(term: term(of: node), vote: vote(of: node).map { NodeID(UInt32($0)) })
      let raft = Raft(
        id: NodeID(UInt32(node)), members: node < voters ? members : [], rules: rules, state: state,
        entries: entries(of: node))
      return ScriptedServer(raft, timeout: timing.minElectionTimeout + step * Int64(node))
    }
  }
}
