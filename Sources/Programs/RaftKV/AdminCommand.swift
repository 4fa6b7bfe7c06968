import FaultlineNode
import FaultlinePrimitives

/// An administrator's command to the leader of a group.
public enum AdminCommand: AdministratorCommand, Hashable {
  /// Changes the membership by adding voters, adding learners and removing members. Servers in `turning` are
  /// toggled: voters are removed, and all others become voters.
  case membership(adding: [NodeID], learning: [NodeID], removing: [NodeID], turning: [NodeID])
  /// Cancels a membership change that is waiting for learners to catch up.
  case abandon
  /// Transfers leadership to the server in `to`. If the list is empty or has several servers, the leader chooses
  /// the eligible voter with the longest log.
  case transferLeadership(to: [NodeID])

  /// A human-readable description of the command.
  public var summary: String {
    func names(_ nodes: [NodeID]) -> String { nodes.map(\.name).joined(separator: ", ") }
    switch self {
    case .membership(let adding, let learning, let removing, let turning):
      let parts = [("add", adding), ("learn", learning), ("remove", removing), ("turn", turning)]
      return parts.filter { !$0.1.isEmpty }.map { "\($0.0) \(names($0.1))" }.joined(separator: ", ")
    case .abandon: return "abandon the change"
    case .transferLeadership(let to):
      return to.count == 1 ? "transfer leadership to \(names(to))" : "transfer leadership"
    }
  }

  /// Hashes the command and its servers into `digest`.
  public func fold(into digest: inout Digest) {
    func fold(_ nodes: [NodeID]) {
      digest.fold(UInt64(nodes.count))
      for node in nodes { digest.fold(UInt64(node.rawValue)) }
    }
    switch self {
    case .membership(let adding, let learning, let removing, let turning):
      digest.fold(1)
      for nodes in [adding, learning, removing, turning] { fold(nodes) }
    case .abandon: digest.fold(2)
    case .transferLeadership(let to):
      digest.fold(3)
      fold(to)
    }
  }
}
