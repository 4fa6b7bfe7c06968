import FaultlineNode
import FaultlinePrimitives
import FaultlineRaft
import FaultlineTelemetry

/// Provides the state that is shown to users who inspect a process.
extension RaftKV {
  public var details: [(name: StaticText, value: Detail)] {
    boxedServer?.value.details ?? boxedClient?.value.details ?? []
  }
}

extension KVServer {
  var details: [(name: StaticText, value: Detail)] {
    var details: [(name: StaticText, value: Detail)] = [
      ("role", .word(StaticText(stringLiteral: raft.role.name))), ("term", .number(raft.term)),
      ("vote", .node(raft.state.vote)), ("leader", .node(raft.leader)),
      ("commit", .number(raft.commit)), ("applied", .number(applied)), ("last", .number(raft.log.lastIndex)),
      ("log", raft.log.detail), ("store", .hash(store.fingerprint)),
    ]
    if let snapshot = raft.snapshot {
      details.append(("snapshot", .numbers("up to % of term %", snapshot.lastIndex, snapshot.lastTerm)))
    }
    if versions.own < .newest { details.append(("wire version", .number(UInt64(versions.own.rawValue)))) }
    if raft.state.lost != .nothing { details.append(("memory", raft.state.lost == .vote ? "none" : "partial")) }
    if raft.configuration.members.count != settings.servers || !raft.configuration.isSettled {
      details.append(("members", .text(raft.configuration.summary)))
    }
    guard raft.role == .leader else { return details }
    if let successor = raft.referral, successor != raft.id {
      details.append(("transfers leadership to", .node(successor)))
    }
    if let end = raft.leaseEnd {
      details.append(("lease", "until \(HumanFormat.moment(end.nanoseconds)) on the server's monotonic clock"))
    }
    for (member, progress) in zip(raft.members, raft.progress) where member != raft.id {
      let template: StaticText =
        progress.mode == .probe ? "n% match %, next %, probing" : "n% match %, next %, replicating"
      details.append(("follower", .numbers(template, UInt64(member.rawValue) + 1, progress.match, progress.next)))
    }
    return details
  }
}

extension KVClient {
  var details: [(name: StaticText, value: Detail)] {
    [("leader", .node(leader))]
      + open.map { ("open", "operation \($0.request.rawValue), attempt \($0.call.attempt) at \($0.server.name)") }
  }
}

extension Configuration {
  /// A human-readable list of the members by role, for example `voters n1, n2; learners n4`.
  package var summary: String {
    func names(_ nodes: [NodeID]) -> String { nodes.map(\.name).joined(separator: ", ") }
    let parts = [
      voters.isEmpty ? "no voters" : "voters \(names(voters))", isJoint ? "old voters \(names(outgoing))" : "",
      learners.isEmpty ? "" : "learners \(names(learners))", next.isEmpty ? "" : "next voters \(names(next))",
    ]
    return parts.filter { !$0.isEmpty }.joined(separator: "; ")
  }
}

extension Log {
  /// The terms of the entries, such as `1–4 of term 1, 5–9 of term 3`. Shows at most the last eight ranges. Compacted
  /// entries are not included.
  fileprivate var detail: Detail {
    guard lastIndex > base else { return base > 0 ? .numbers("empty after %", base) : .word("empty") }
    if base == 0, firstIndexOfTerm(at: lastIndex) == 1, lastIndex > 1 {
      return .numbers("%–% of term %", 1, lastIndex, term(at: lastIndex))
    }
    var runs: [String] = []
    var end = lastIndex
    while end > base, runs.count < 8 {
      let first = max(base + 1, firstIndexOfTerm(at: end))
      runs.append("\(first == end ? "\(end)" : "\(first)–\(end)") of term \(term(at: end))")
      end = first - 1
    }
    return .text((end > base ? "…, " : base > 0 ? "after \(base): " : "") + runs.reversed().joined(separator: ", "))
  }
}
