import FaultlineControlLoop
import FaultlineObservation

/// The settings of a run's control loop, and the evidence that its mapping works. Outlasts the manager's crashes.
final class HealingRun {
  let settings: ServerHealingSettings
  let membership: MembershipSource
  /// The values that the sensors and the incarnation need.
  let sources: [(name: String, source: ValueSource)]
  var recordsTelemetry = false
  /// For each part of the mapping, nil if it has ever worked, and otherwise its first failure.
  private var failures: [String: String?] = [:]
  private var invalidValue: String?

  /// Creates the state of a run. The settings of the healer must be `prepared`.
  init(_ settings: ServerHealingSettings, _ membership: MembershipSource, _ values: [String: ValueSource]) {
    self.settings = settings
    self.membership = membership
    let histograms = settings.sensors.values.compactMap(\.mean)
    sources = settings.valueNames.flatMap { name -> [(name: String, source: ValueSource)] in
      guard let source = values[name] else { preconditionFailure("a scenario declares the values that it names") }
      guard histograms.contains(name) else { return [(name, source)] }
      return ["_sum", "_count"].map { (name + $0, source.appending(toMetric: $0)) }
    }
  }

  static let membershipSubject = "read the membership"
  static func subject(ofValue name: String) -> String { "read the value '\(name)'" }

  func record(failure: String?, of subject: String) {
    if failure == nil || failures[subject] == nil { failures[subject] = .some(failure) }
  }

  func record(invalid name: String) { invalidValue = min(name, invalidValue ?? name) }

  /// The first part of the mapping that never worked. A loop that cannot see does no harm, so it would pass.
  var inconclusiveReason: String? {
    for subject in [Self.membershipSubject] + sources.map({ Self.subject(ofValue: $0.name) }) {
      guard let reason = failures[subject] ?? "no probe ended" else { continue }
      return "the control loop on \(settings.node) never \(subject): \(reason)"
    }
    return invalidValue.map { "the control loop on \(settings.node) needs a number in the value '\($0)'" }
  }
}
