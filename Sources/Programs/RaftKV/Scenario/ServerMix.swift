import FaultlineHealing
import FaultlineIncidents
import FaultlineOutcomes
import FaultlinePrimitives
import FaultlineRaft

/// Combines the settings of all servers, in all variants, into the single values that checks and measures need.
package struct ServerMix {
  /// One element for each distinct combination of a node and a variant. Never empty.
  let servers: [RaftSettings]

  /// The longest heartbeat interval. Measures must not take it for silence.
  var longestHeartbeat: Nanoseconds { servers.map(\.rules.timing.heartbeat).reduce(.zero, max) }

  package var hasInitialLogs: Bool { servers.contains { $0.begin.term > 0 } }

  /// The highest term of any initial log entry.
  var lastInitialTerm: Term { servers.map(\.begin).filter { $0.logs != .same(0) }.map(\.term).reduce(0, max) }

  /// The slowest loop, without the safeguards that any loop disables; nil if no server has a loop.
  package var healing: ClusterHealingSettings? {
    let loops = servers.compactMap(\.healing)
    var slowest = loops.max { ($0.timeScale.silence, $0.interval) < ($1.timeScale.silence, $1.interval) }
    slowest?.disabledSafeguards = loops.flatMap(\.disabledSafeguards).distinct
    return slowest
  }

  /// The sets that some server accepts as a quorum; nil for majorities. A leader may act on any of them.
  var acceptedQuorums: (any QuorumSystem)? { quorums(needsAll: false) }

  /// The sets that every server accepts as a quorum; nil for majorities. Only they guarantee progress.
  var sufficientQuorums: (any QuorumSystem)? { quorums(needsAll: true) }

  private func quorums(needsAll: Bool) -> (any QuorumSystem)? {
    let choices = servers.map(\.quorums).distinct
    return choices.count == 1 ? servers[0].rules.quorumSystem : MixedQuorums(choices, needsAll: needsAll)
  }
}

/// The union or the intersection of several quorum systems.
private struct MixedQuorums: QuorumSystem {
  static let name = "mixed"

  let choices: [ExtensionChoice]
  let needsAll: Bool

  init(_ choices: [ExtensionChoice], needsAll: Bool) {
    self.choices = choices
    self.needsAll = needsAll
  }

  init(_ parameters: any ExtensionParameters) { preconditionFailure("a scenario cannot select this quorum system") }

  func isQuorum(_ nodes: [NodeID], of voters: [NodeID], for purpose: QuorumPurpose) -> Bool {
    func accepts(_ choice: ExtensionChoice) -> Bool {
      guard let system = choice.value as? any QuorumSystem else {
        return nodes.count >= Quorum.majority(of: voters.count)
      }
      return system.isQuorum(nodes, of: voters, for: purpose)
    }
    return needsAll ? choices.allSatisfy(accepts) : choices.contains(where: accepts)
  }
}
