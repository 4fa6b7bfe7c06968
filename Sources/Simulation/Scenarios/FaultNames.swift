import FaultlineConfiguration
import FaultlineEngine
import FaultlinePrimitives

/// Human-readable fault names for reports, such as `partition leader→others at 10s`.
extension Hosts {
  /// Returns the default name of a fault, truncated to 200 characters (the limit for names in scenarios).
  package func defaultName(of fault: PlannedFault) -> String {
    switch fault.schedule {
    case .once(_, _, let action): shortened(action.fault.name(self) + beginning(of: fault))
    case .repeating(let nemesis):
      shortened(
        alternatives(
          nemesis.branches.prefix(4).map { $0.action.fault.name(self) }
            + (nemesis.branches.count > 4 ? ["others"] : []))
          + " from \(Units.text(nemesis.from - .zero)) to \(Units.text(nemesis.to - .zero))")
    }
  }

  private func beginning(of fault: PlannedFault) -> String {
    let time = Units.text(fault.start - .zero)
    guard let trigger = fault.trigger else { return fault.follows ? "" : " at \(time)" }
    let selected = trigger.selector.map { " on \(name($0))" } ?? ""
    return " " + trigger.describe(name(of:)) + selected
      + (fault.start == .zero || fault.follows ? "" : " from \(time)")
  }

  fileprivate func shortened(_ name: String) -> String {
    name.unicodeScalars.count > 200 ? String(name.unicodeScalars.prefix(199)) + "…" : name
  }
}

extension Scenario {
  /// Describes an action whose selectors are resolved, with its parameters: `partition n1,n2 | n3,n4,n5`, `clock
  /// {nodes: n1, step: -30s}`.
  package func faultDescription(of action: FaultAction) -> String {
    guard type(of: action.fault).showsSettings else { return action.fault.name(hosts) }
    return hosts.shortened(
      action.fault.written(FaultContext(hosts: hosts)).map { "\($0.key) \($0.value)" }.joined(separator: ", "))
  }

  /// Resets every fault to its default name.
  package mutating func nameFaults() {
    let hosts = hosts
    for (index, fault) in faults.enumerated() { faults[index].name = hosts.defaultName(of: fault) }
  }
}
