#if Live
import FaultlineConfiguration
import FaultlineControlLoop
import FaultlineSystem

/// The commands for the remediations that a node cannot carry out by itself. A restart needs one because a process
/// that is dead or hung would not react to a message.
struct HealingActions: Sendable {
  var restart: [String]?
  var renewIdentity: [String]?

  static let keys = Section(
    "The commands that `raft.healing` runs, with a node's name as the last argument.", HealingActions()
  ) {
    Key("restart", \.restart, .command, "Restarts the node. It runs on the leader.")
    Key("renew_identity", \.renewIdentity, .command, "Renews the node's certificate. It runs on that node.")
  }

  /// The remediations that have no command, which the loop must not use.
  var missing: [Remediation] { [.restart, .renewIdentity].filter { command(for: $0) == nil } }

  func command(for remediation: Remediation) -> [String]? { remediation == .restart ? restart : renewIdentity }
}
#endif
