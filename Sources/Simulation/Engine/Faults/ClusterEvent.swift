import FaultlineNode

/// A change in the state of a cluster for which a fault can wait. It works with simulated and real programs.
package enum ClusterEvent: String, CaseIterable, Codable, Sendable {
  /// A node becomes the leader.
  case elected
  /// A running leader gives up its leadership.
  case steppedDown = "stepped_down"
  /// A node starts again after a crash, a power loss or an exit.
  case restarted
  /// A node takes or installs a snapshot.
  case snapshot
  /// A node installs a snapshot from another node.
  case snapshotInstalled = "snapshot_installed"
  /// A node's view of the membership changes.
  case membership
  /// No fault is active, all nodes are ready, and client operations succeed again.
  case recovered
  /// A later step begins. Only the end of a fault can wait for this.
  case nextStep = "next_step"
}

/// The names of the node values that have a meaning to events, selectors and the `consensus` expectation.
package enum ValueName {
  package static let term = "term"
  package static let role = "role"
  package static let commit = "commit"
  package static let applied = "applied"
  package static let checksum = "checksum"
  package static let snapshot = "snapshot"
  /// The number of snapshots that a node has installed.
  package static let installs = "installs"
  package static let members = "members"
  /// The values that tell how long a node's log is, the most precise one first.
  package static let logPositions = ["last_index", "last", commit, applied]
}

extension FaultTrigger.Event {
  /// The values on which the event depends. Empty if it is not derived from values.
  var valueNames: [String] {
    switch self {
    case .value(let name): [name]
    case .cluster(.snapshot): [ValueName.snapshot, ValueName.installs]
    case .cluster(.snapshotInstalled):
      [ValueName.snapshot, ValueName.installs, ValueName.applied, ValueName.commit]
    case .cluster(.membership): [ValueName.members]
    default: []
    }
  }
}

extension FaultTrigger {
  /// Returns whether the event occurs when the values in `valueNames` change on one node.
  func matchesChange(from old: [String: Detail], to new: [String: Detail]) -> Bool {
    func hasChanged(_ name: String) -> Bool { old[name] != new[name] }
    switch event {
    case .value(let name):
      return hasChanged(name) && (expected == nil || expected?.lowercased() == new[name]?.description.lowercased())
    case .cluster(.snapshotInstalled):
      if hasChanged(ValueName.installs) { return true }
      // A node's own snapshot cannot be ahead of what the node had committed.
      guard hasChanged(ValueName.snapshot), let index = new[ValueName.snapshot]?.firstNumber,
        let known = (old[ValueName.commit] ?? old[ValueName.applied])?.firstNumber
      else { return false }
      return index > known && index == (new[ValueName.applied] ?? new[ValueName.commit])?.firstNumber
    default: return event.valueNames.contains(where: hasChanged)
    }
  }
}

extension Detail {
  /// The first whole number in the value, such as 7 in `up to 7 of term 2`.
  var firstNumber: UInt64? {
    switch self {
    case .number(let number), .numbers(_, let number, _, _): number
    case .text(let text): UInt64(text.drop { !$0.isNumber }.prefix(while: \.isNumber))
    case .word, .node, .hash: nil
    }
  }
}
