import FaultlineOutcomes
import FaultlineText

/// The variables that determine how a process is drawn at one moment.
struct LaneState {
  /// A new value of a variable. An empty value removes the variable.
  typealias Change = (process: Int, at: Int64, name: String, value: String)

  /// The variables that come from the event trace. `member` and `leads` come from the `GroupRecord`.
  static let tracedNames: Set = ["condition", "role", "term", "mode", "incidents", "service", "identity"]

  /// Whether the process is a mesh node, which serves requests whether or not it is in the consensus group.
  let isMesh: Bool
  var values: [String: String] = [:]

  /// The CSS classes and the label, such as `paused · leader · term 5`.
  var appearance: (kind: String, label: String) {
    let condition = values["condition"] ?? "down"
    guard condition != "down" else {
      // The host of a real spare is off until it is needed.
      if values["started"] == nil, values["member"] == "spare" { return ("spare", "spare") }
      if values["started"] == nil, values["member"] == "never" { return ("spare", "not started") }
      return values["member"] == "removed" && !isMesh ? ("down removed", "down · removed") : ("down", "down")
    }
    var parts: [(kind: String?, label: String)] = []
    if let service = values["service"] { parts.append(("idle", service)) }
    if condition != "up" { parts.append((condition, condition)) }
    let isRevoked = values["identity"] == "revoked"
    if isRevoked { parts.append(("revoked", "revoked")) }
    if !isRevoked, let mode = values["mode"] { parts.append((mode, mode)) }
    parts += isMesh ? coordinatorRole : serverRole
    if let incidents = values["incidents"] { parts.append((nil, incidents)) }
    let kinds = parts.compactMap(\.kind)
    return (kinds.isEmpty ? "up" : kinds.joined(separator: " "), parts.map(\.label).joined(separator: " · "))
  }

  private var coordinatorRole: [(kind: String?, label: String)] {
    if values["leads"] != nil { return [("coordinator leading", "leader")] }
    switch values["member"] {
    case "voter": return [("coordinator", "coordinator")]
    case "learner": return [("coordinator joining", "learner")]
    default: return []
    }
  }

  private var serverRole: [(kind: String?, label: String)] {
    let term = values["term"].flatMap { UInt64($0) }
    // Real servers do not always report their own roles.
    let claimed = values["role"] ?? (values["leads"] == nil ? nil : "leader")
    if claimed != "leader" {
      switch values["member"] {
      case "learner": return [("learner", "learner")]
      case "removed": return [("spare", "removed")]
      case "spare": return [("spare", "spare")]
      // Among real servers, a node that never joins may be no server of this group at all.
      case "never" where term != nil: return [("spare", "spare")]
      case "voter" where claimed == nil: return [("follower voter", "voter")]
      default: break
      }
    }
    guard let claimed else { return [] }
    let role: (kind: String?, label: String) = (claimed == "pre-candidate" ? "candidate" : claimed, claimed)
    return term.map { [role, ("term-\($0 % 8)", "term \($0)")] } ?? [role]
  }
}

extension GroupRecord {
  /// Returns the changes of the variables `member` and `leads`.
  func laneChanges(of processes: [String]) -> [LaneState.Change] {
    var changes: [LaneState.Change] = []
    let members = Set(memberships.flatMap { $0.voters + $0.learners })
    for (process, name) in processes.enumerated() {
      guard members.contains(name) else {
        changes.append((process, 0, "member", "never"))
        continue
      }
      var outside = "spare"
      for membership in memberships {
        let isVoter = membership.voters.contains(name) || membership.outgoing.contains(name)
        let role = isVoter ? "voter" : membership.learners.contains(name) ? "learner" : outside
        if role != outside { outside = "removed" }
        changes.append((process, RunRecord.moment(membership.atNS), "member", role))
      }
      changes += leaders.map { (process, RunRecord.moment($0.atNS), "leads", $0.node == name ? "yes" : "") }
    }
    return changes
  }
}
