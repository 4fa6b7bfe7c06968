import FaultlinePrimitives
import FaultlineRaft

/// The settings of `add nodes`: the servers, their rules, and what is stored on their disks.
struct ClusterSettings: Hashable, Sendable {
  struct Disk: Hashable, Sendable {
    var log: [Term]?
    var term: Term?
    /// The stored vote: nil if unspecified, and `.some(nil)` for an explicit lack of a vote.
    var vote: Int??
  }

  var count: Int
  /// The number of initial voters, which are the first servers. The others wait to be added to the group.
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

  /// Returns the stored term. The default is the highest term in any log, because its leader was elected by a majority.
  func term(of node: Int) -> Term {
    disks[node].term ?? common.term ?? (0..<count).compactMap { log(of: $0).last }.max() ?? 0
  }

  /// Why correct Raft servers cannot leave these contents on their disks; nil if they can.
  var impossibility: String? {
    for node in 0..<count {
      let log = log(of: node)
      let name = TranscriptText.node(node)
      if log.contains(0) || zip(log, log.dropFirst()).contains(where: { $0 > $1 }) {
        return "\(name)'s log has terms that fall; from 1 on they only rise"
      }
      if let last = log.last, last > term(of: node) {
        return "\(name) is in term \(term(of: node)), behind its log's last term \(last)"
      }
      if term(of: node) == 0, vote(of: node) != nil { return "\(name) has voted in term 0, where nobody stands" }
    }
    return disagreement ?? secondElection
  }

  private var disagreement: String? {
    for left in 0..<count {
      for right in 0..<left {
        let mine = log(of: left)
        let other = log(of: right)
        guard let last = zip(mine, other).enumerated().filter({ $1.0 == $1.1 }).last?.offset else { continue }
        if mine[...last] != other[...last] {
          return
            "\(TranscriptText.node(right)) and \(TranscriptText.node(left)) agree at index \(last + 1) and not before it"
        }
      }
    }
    return nil
  }

  /// Describes a term that could get a second leader, or nil if there is none. A term that appears in a log already
  /// had a leader, so the stored terms and votes must not allow another election in it.
  private var secondElection: String? {
    for term in Set((0..<count).flatMap { log(of: $0) }).sorted() {
      let behind = (0..<voters).count { self.term(of: $0) < term }
      let free = (0..<voters).count { self.term(of: $0) == term && vote(of: $0) == nil }
      if behind > 0, behind + free > voters / 2 {
        return "term \(term) is in a log, and a majority could still elect a leader of it"
      }
    }
    return nil
  }

  /// Returns the entries on a disk. Entries with the same index and term are equal.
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
