import FaultlinePrimitives

/// The decisions of a planner.
public struct Plan: Hashable, Sendable {
  public enum Decision: Hashable, Sendable {
    case act(Incident.ID, Remediation)
    /// Asks an advisor to choose among the given remediations.
    case ask(Incident.ID, [Remediation])
    case giveUp(Incident.ID, AlertReason)
  }

  public private(set) var decisions: [Decision] = []
  /// When to call the planner again even if nothing changed.
  public private(set) var nextCall: Instant?

  public init() {}

  public mutating func act(_ incident: Incident.ID, _ remediation: Remediation) {
    decisions.append(.act(incident, remediation))
  }
  public mutating func ask(_ incident: Incident.ID, _ remediations: [Remediation]) {
    decisions.append(.ask(incident, remediations))
  }
  public mutating func giveUp(_ incident: Incident.ID, _ reason: AlertReason = .exhausted) {
    decisions.append(.giveUp(incident, reason))
  }
  /// Schedules another planner call at the given time. The earliest requested time wins.
  public mutating func wait(until moment: Instant) { nextCall = min(nextCall ?? moment, moment) }
}

/// The Plan phase: decides which remediation to apply next, and when.
public protocol Planning: Sendable {
  init()
  /// Adds the decisions for the given incidents to `plan`.
  ///
  /// - Parameter incidents: the incidents that need a remediation, most severe first.
  mutating func plan(
    _ incidents: [Incident], _ context: LoopContext, _ settings: LoopSettings, at now: Instant, _ plan: inout Plan)
  /// Notifies the planner that a planned action ended.
  mutating func ended(
    _ remediation: Remediation, _ subject: NodeID, _ outcome: ActionOutcome, _ settings: LoopSettings,
    at now: Instant)
}

/// A planner that tries the remediations for a cause in order, with a cooldown after each use. If the settings
/// delegate the choice to an `Advisor`, the advisor picks the next untried remediation.
public struct RulePlanner: Planning, Hashable {
  private struct Cooldown: Hashable, Sendable {
    let remediation: Remediation
    let subject: NodeID
    let end: Instant
  }

  /// The active cooldowns, oldest first.
  private var cooldowns: ContiguousArray<Cooldown> = []
  /// The disruptive remediations that count toward the `RemediationLimit`. Each entry expires at its `end`.
  private var counted: ContiguousArray<Cooldown> = []

  public init() {}

  public mutating func plan(
    _ incidents: [Incident], _ context: LoopContext, _ settings: LoopSettings, at now: Instant, _ plan: inout Plan
  ) {
    cooldowns.removeAll { $0.end <= now }
    counted.removeAll { $0.end <= now }
    for incident in incidents {
      var remediations = candidates(for: incident, context, settings)
      let isExhausted = remediations.isEmpty
      if let limit = settings.limit, counted.count(where: { $0.subject == incident.subject }) >= limit.remediations
      {
        remediations.removeAll(where: \.isDisruptive)
      }
      guard var remediation = remediations.first else {
        plan.giveUp(incident.id, isExhausted ? .exhausted : .limit)
        continue
      }
      if settings.needsAdvice(on: remediations, against: incident.cause) {
        guard let advice = incident.advice, remediations.contains(advice) else {
          if let next = incident.nextQuestion, next > now {
            plan.wait(until: next)
          } else {
            plan.ask(incident.id, remediations)
          }
          continue
        }
        remediation = advice
      }
      // Waits for the cooldown instead of skipping the remediation. Recent use of a mild remediation does not
      // justify a more drastic one.
      let cooldown = cooldowns.first { $0.remediation == remediation && $0.subject == incident.subject }
      // An unresponsive node cannot see its own fault, so it returns too early. Its relapses already lengthen its absence.
      if let end = cooldown?.end, incident.cause != .unresponsive {
        plan.wait(until: end)
      } else {
        plan.act(incident.id, remediation)
      }
    }
  }

  /// Returns the remediations not yet tried for the incident. If all have been tried and the settings allow
  /// repeating them, returns all of them again.
  private func candidates(for incident: Incident, _ context: LoopContext, _ settings: LoopSettings) -> [Remediation]
  {
    // An out-of-service node returns to service regardless of the policy.
    guard settings.policy != .none || !incident.cause.isFault else { return [] }
    let entry = settings.system[incident.cause]
    guard let rounds = settings.system.rounds else {
      let all = entry.remediations.filter(settings.remediations.contains)
      return all.filter { !incident.tried.contains($0) } + all.filter(incident.tried.contains)
    }
    let allowed = settings.remediations.subtracting(incident.refused).subtracting(
      .optional.subtracting(context.possible))
    let all = entry.remediations.filter(allowed.contains)
    let untried = all.filter { !incident.tried.contains($0) }
    let base = untried.isEmpty && incident.round + 1 < rounds ? all : untried
    // A risky remediation is offered only as an alternative, never as the last remaining option.
    guard !base.isEmpty, settings.policy != .playbook else { return base }
    return base + entry.risky.filter(allowed.subtracting(incident.tried).contains)
  }

  public mutating func ended(
    _ remediation: Remediation, _ subject: NodeID, _ outcome: ActionOutcome, _ settings: LoopSettings,
    at now: Instant
  ) {
    if let limit = settings.limit, remediation.isDisruptive, outcome == .done {
      counted.append(Cooldown(remediation: remediation, subject: subject, end: now + limit.window))
    }
    guard outcome != .refused, settings.cooldown > .zero else { return }
    // A fault that returns would do more harm during the cooldown than repeating a revocable remediation does.
    if remediation.isRevocable, outcome == .done { return }
    cooldowns.removeAll { $0.end <= now || ($0.remediation == remediation && $0.subject == subject) }
    cooldowns.append(Cooldown(remediation: remediation, subject: subject, end: now + settings.cooldown))
  }
}
