import FaultlineControlLoop
import FaultlineHealing
import FaultlinePrimitives

/// The settings of a run's control loop, and the evidence that its mapping works. Outlasts the manager's crashes.
final class HealingRun {
  let settings: ServerHealingSettings
  let membership: MembershipSettings
  /// The nodes that are members or can become members.
  let candidates: [Int]
  var recordsTelemetry = false
  /// For each part of the mapping, `done` if it has ever worked, and otherwise its first failure.
  private var outcomes: [String: NodeOrder.Outcome] = [:]

  /// Creates the state of a run. The settings of the healer must be `prepared`.
  init(_ settings: ServerHealingSettings, _ membership: MembershipSettings, candidates: [Int]) {
    self.settings = settings
    self.membership = membership
    self.candidates = candidates
  }

  static let membershipSubject = "read the membership"
  static func subject(of selector: MetricSelector) -> String { "found the metric \(selector.text)" }
  static func subject(ofCheck sensor: String) -> String { "saw the check of '\(sensor)' pass" }

  func record(_ outcome: NodeOrder.Outcome, of subject: String) {
    if outcome == .done || outcomes[subject] == nil { outcomes[subject] = outcome }
  }

  /// The first part of the mapping that never worked. A loop that cannot see does no harm, so it would pass.
  var inconclusiveReason: String? {
    let checks = settings.sensors.filter { $0.value.check != nil }.keys.sorted().map(Self.subject(ofCheck:))
    for subject in [Self.membershipSubject] + settings.selectors.map(Self.subject(of:)) + checks {
      guard case .failed(let reason) = outcomes[subject] ?? .failed("no probe ended") else { continue }
      return "the control loop on \(settings.node) never \(subject): \(reason)"
    }
    return nil
  }
}
