import FaultlineEngine
import FaultlinePrimitives

/// What the settings of a program say about the group of nodes that provides its service.
package struct GroupPlan: Sendable {
  /// The time scale of a control loop.
  package struct Loop: Hashable, Sendable {
    /// The time between cycles.
    package let interval: Nanoseconds
    /// How long a member must be silent before the loop considers it down.
    package let silence: Nanoseconds

    package init(interval: Nanoseconds, silence: Nanoseconds) {
      self.interval = interval
      self.silence = silence
    }
  }

  /// The initial intended members. Their number is the configured size.
  package var members: [NodeID]
  /// The nodes that can replace a member.
  package var spares: [NodeID] = []
  /// The loop that heals the group; nil if there is none.
  package var loop: Loop?
  /// Whether the checker can provide a `GroupRecord`.
  package var reportsMembership = false
  /// Whether that record tells when a node has lost data and when it has recovered. Otherwise, a node whose disk was
  /// damaged never counts toward a majority again.
  package var reportsDataLoss = false
  package var scoring = ServiceScoring()
  /// Decides whether some of the voters are enough to provide the service; nil if that takes a majority.
  package var customQuorum: (@Sendable (_ nodes: [NodeID], _ voters: [NodeID]) -> Bool)?

  package init(members: [NodeID]) { self.members = members }

  /// What messages call a set of voters that can provide the service.
  package var quorumName: String { customQuorum == nil ? "majority" : "quorum" }

  /// Returns whether `nodes`, which must be among `voters`, can provide the service.
  package func isQuorum(_ nodes: [NodeID], of voters: [NodeID]) -> Bool {
    customQuorum?(nodes.sorted(), voters.sorted()) ?? (nodes.count * 2 > voters.count)
  }
}

extension Scenario {
  /// The default grace period of `available`.
  package static let defaultGrace = Nanoseconds.seconds(5)

  package var group: GroupPlan { cluster.program.settings.group(nodes: cluster.nodes.count) }

  /// Whether a run evaluates the availability and the redundancy of the group.
  package var evaluatesGroup: Bool {
    let group = group
    if group.loop != nil { return true }
    // A mesh has its own versions of some measures.
    let program = cluster.program.about
    return expectations.contains {
      switch $0 {
      case .available, .redundancy: true
      case .measure(let bound):
        Measure.ofGroups.contains(bound.measure) && !(program.heals && program.measures.contains(bound.measure))
      default: false
      }
    }
  }

  /// Whether the scenario's own commands or operator actions may change the members.
  package var scriptsMembership: Bool {
    faults.flatMap(\.actions).contains { ["membership", "run", "procedure"].contains($0.kind) }
  }

  /// The scenario with a loop that applies no remediation; nil if it has no loop.
  package var withoutRemediations: Scenario? {
    guard let settings = cluster.program.settings.withoutRemediations else { return nil }
    var scenario = self
    scenario.cluster.program = ProgramChoice(settings)
    return scenario
  }
}
