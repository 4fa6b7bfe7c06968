import Primitives

/// The decisions of a planner.
public struct Plan: Hashable, Sendable {
  public enum Decision: Hashable, Sendable {
    case act(Incident.ID, Remedy)
    /// No remedy is left to try.
    case giveUp(Incident.ID)
  }

  public private(set) var decisions: [Decision] = []
  /// When to call the planner again even if nothing has changed.
  public private(set) var nextCall: Instant?

  public init() {}

  public mutating func act(_ incident: Incident.ID, _ remedy: Remedy) { decisions.append(.act(incident, remedy)) }
  public mutating func giveUp(_ incident: Incident.ID) { decisions.append(.giveUp(incident)) }
  /// Asks to be called again at this time. If there are several, the earliest counts.
  public mutating func wait(until moment: Instant) { nextCall = min(nextCall ?? moment, moment) }
}

/// The Plan phase: decides which remedy to apply next, and when. Planners that learn or look ahead can be added by
/// implementing this protocol.
public protocol Planning: Sendable {
  init()
  /// - Parameter incidents: those that need a remedy, the most severe first.
  mutating func plan(
    _ incidents: [Incident], _ context: LoopContext, _ settings: LoopSettings, at now: Instant, _ plan: inout Plan)
  /// A planned action has ended.
  mutating func ended(
    _ remedy: Remedy, _ subject: NodeID, _ outcome: ActionOutcome, _ settings: LoopSettings, at now: Instant)
}

/// Applies the remedies of a cause one after another, and lets each cool down after use. With enough experience, the
/// most successful remedy comes first.
public struct RulePlanner: Planning, Hashable {
  private struct Cooling: Hashable, Sendable {
    let remedy: Remedy
    let subject: NodeID
    let end: Instant
  }

  /// In the order in which the remedies began to cool down.
  private var cooling: ContiguousArray<Cooling> = []

  public init() {}

  /// The remedies against a cause, the mildest first.
  public static func remedies(for cause: Cause) -> [Remedy] {
    switch cause {
    // No failover: moving the keys of a busy node elsewhere takes capacity from a mesh that lacks it.
    case .cpuSaturation: [.throttle]
    case .runaway: [.restart, .failover]
    case .memoryPressure: [.restart]
    case .linkLoss, .linkLatency: [.reroute]
    case .nodeDegraded: [.quarantine]
    case .nodeDown: [.failover, .restart]
    case .recovered: [.release]
    case .expiryNear: [.renew, .reattest]
    case .revocation: [.reattest]
    case .trustViolation: [.revoke, .quarantine]
    }
  }

  public mutating func plan(
    _ incidents: [Incident], _ context: LoopContext, _ settings: LoopSettings, at now: Instant, _ plan: inout Plan
  ) {
    cooling.removeAll { $0.end <= now }
    for incident in incidents {
      guard let remedy = next(for: incident, context.experience, settings) else {
        plan.giveUp(incident.id)
        continue
      }
      // Waits for the next remedy instead of skipping it. That a milder remedy was used recently does not justify a
      // more drastic one.
      if let end = cooling.first(where: { $0.remedy == remedy && $0.subject == incident.subject })?.end {
        plan.wait(until: end)
      } else {
        plan.act(incident.id, remedy)
      }
    }
  }

  private func next(for incident: Incident, _ experience: Experience, _ settings: LoopSettings) -> Remedy? {
    var remedies = Self.remedies(for: incident.cause)
    remedies.removeAll { !settings.remedies.contains($0) || incident.refused.contains($0) }
    let isKnown = remedies.allSatisfy { experience[incident.cause, $0].tries >= Int64(settings.experienceTries) }
    if isKnown, remedies.count > 1 {
      remedies.sort { experience[incident.cause, $0].isBetter(than: experience[incident.cause, $1]) }
    }
    if let untried = remedies.first(where: { !incident.tried.contains($0) }) { return untried }
    return incident.round + 1 < settings.rounds ? remedies.first : nil
  }

  public mutating func ended(
    _ remedy: Remedy, _ subject: NodeID, _ outcome: ActionOutcome, _ settings: LoopSettings, at now: Instant
  ) {
    guard outcome != .refused, settings.cooldown > .zero else { return }
    cooling.removeAll { $0.end <= now || ($0.remedy == remedy && $0.subject == subject) }
    cooling.append(Cooling(remedy: remedy, subject: subject, end: now + settings.cooldown))
  }
}
