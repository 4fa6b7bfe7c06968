import FaultlinePrimitives
import FaultlineRaft

/// The state of a server after a command. For a server that is down, this is the state on its disk.
package struct ServerState: Sendable {
  package let id: Int
  package let term: Term
  package let vote: Int?
  package let role: Role
  package let leader: Int?
  package let commit: LogIndex
  /// The index and term of the last entry that the snapshot covers.
  package let snapshot: (LogIndex, Term)?
  /// The index and term of each entry in the server's log.
  package let log: [(LogIndex, Term)]
  package let configuration: Configuration
  /// Whether the configuration is the initial one.
  private let isFirst: Bool
  package let isUp: Bool

  init(_ server: ScriptedServer) {
    let raft = server.raft
    let content = server.content
    id = raft.id.index
    term = content.state.term
    vote = content.state.vote?.index
    role = server.isUp ? raft.role : .follower
    leader = server.isUp ? raft.leader?.index : nil
    commit = server.isUp ? raft.commit : 0
    log = content.entries.enumerated().map { (content.first + LogIndex($0), $1.term) }
    snapshot = content.snapshot.map { ($0.lastIndex, $0.lastTerm) }
    configuration = server.isUp ? raft.configuration : server.recovered.configuration
    isFirst = configuration == Configuration(voters: server.voters)
    isUp = server.isUp
  }

  /// A human-readable, one-line description of the server's state.
  var summary: String {
    let name = TranscriptText.node(id)
    guard isUp else {
      return "\(name): down, term \(term), vote \(TranscriptText.name(vote)), log \(TranscriptText.log(self))"
    }
    return
      "\(name): \(role.name) in term \(term), vote \(TranscriptText.name(vote)), leader \(TranscriptText.name(leader)), "
      + "commit \(commit), log \(TranscriptText.log(self))"
      + (isFirst ? "" : ", of \(TranscriptText.configuration(configuration))")
  }
}

extension TranscriptText {
  static func name(_ node: Int?) -> String { node.map { self.node($0) } ?? "none" }

  /// Returns the terms of the log's entries, such as `1 1 2`. A snapshot comes first, with the index and term of its
  /// last entry: `[3:1] 1 2`.
  static func log(_ state: ServerState) -> String {
    let snapshot = state.snapshot.map { ["[\(position($0.0, $0.1))]"] } ?? []
    let log = snapshot + state.log.map { "\($0.1)" }
    return log.isEmpty ? "empty" : log.joined(separator: " ")
  }
}
