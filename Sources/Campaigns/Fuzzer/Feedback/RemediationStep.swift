import FaultlineOutcomes
import FaultlinePrimitives

/// One step of a remediation in a finished run: its start, or a membership change.
struct RemediationStep {
  /// The nodes that have a part in a step.
  struct Participants: Codable, Sendable {
    /// The node that runs the loop.
    let manager: String
    let leader: String?
    /// The node that is being repaired or replaced.
    let subject: String
    /// The learners, and the voters that have joined since the remediation began.
    let newcomers: [String]
    let voters: [String]
  }

  /// Remediations after this many are not told apart by their position in the run.
  private static let maxPosition = 3

  let at: Instant
  /// Describes the step without node names and times, so that similar steps of different runs are equal.
  let signature: String
  let participants: Participants

  static func all(in group: GroupRecord) -> [RemediationStep] {
    let actions = group.incidents.flatMap { incident in incident.actions.map { (incident: incident, action: $0) } }
      .sorted { $0.action.atNS < $1.action.atNS }
    // A proposal is the better target, because a fault can still keep it from being committed.
    let changes = group.proposals.isEmpty ? Array(group.memberships.dropFirst()) : group.proposals
    return actions.indices.flatMap { position -> [RemediationStep] in
      let (incident, action) = actions[position]
      guard let before = group.memberships.last(where: { $0.atNS <= action.atNS }) else { return [] }
      func step(_ name: String, at time: Int64, _ members: GroupRecord.Membership) -> RemediationStep {
        let shape = [members.voters, members.outgoing, members.learners].map(\.count)
        return RemediationStep(
          at: Instant(nanoseconds: time),
          signature: "\(min(position, maxPosition)) \(incident.cause) \(action.remediation) \(name) \(shape)",
          participants: Participants(
            manager: incident.node, leader: group.leaders.last { $0.atNS <= time }?.node, subject: action.subject,
            newcomers: members.learners + members.voters.filter { !before.voters.contains($0) },
            voters: members.voters))
      }
      let period = action.atNS..<(actions.dropFirst(position + 1).first?.action.atNS ?? .max)
      return [step("start", at: action.atNS, before)]
        + changes.filter { period.contains($0.atNS) }.map { step("change", at: $0.atNS, $0) }
    }
  }
}
