import FaultlinePrimitives

extension Membership {
  /// How probe targets are chosen.
  public enum TargetSelection: UInt8, Hashable, Sendable, CaseIterable {
    /// Uniformly at random among the other members that are not considered dead (section 3.1).
    case random
    /// Each of them once in a pass, in a new random order for each pass. This bounds the time to detect a failure
    /// (section 4.3).
    case roundRobin
  }

  /// How long a suspicion lasts in a group of n members, with the multiplier m.
  public enum SuspicionFormula: String, Hashable, Sendable, CaseIterable {
    /// m × ⌈log₂(n + 1)⌉ periods.
    case swim
    /// Between m × max(1, log₁₀ n) periods and six times that. Each further member whose own probe fails shortens it, and m − 2 of
    /// them make it the minimum (Lifeguard, section IV.B, with the constants of hashicorp/memberlist).
    case memberlist
  }

  /// The settings of the failure detector; the same for all members of a group.
  public struct Settings: Hashable, Sendable {
    /// The protocol period, in which each member probes one other member.
    public package(set) var period = Nanoseconds.seconds(1)
    /// How long a member waits for an ack before it asks proxies to probe; below the period. It should be below a third
    /// of the period, so that an ack through a proxy can still arrive in time.
    public package(set) var probeTimeout = Nanoseconds.milliseconds(200)
    /// The number of proxies that are asked to probe a target, the paper's k.
    public package(set) var proxies = 3
    public package(set) var suspicionFormula = SuspicionFormula.swim
    /// With 0, a failed probe confirms the death at once, as in the paper before section 4.2.
    public package(set) var suspicionMultiplier = 3
    /// Whether a failed probe raises a suspicion. If not, probes only spread updates, and another detector has to call `suspect`.
    public package(set) var probesSuspect = true
    /// How probe targets are chosen.
    public package(set) var targetSelection = TargetSelection.random
    /// Each member sends an update this × ⌈log₂ n⌉ times in a group of n members, the paper's λ.
    public let lambda = 3
    /// The maximum number of updates in one message, at most 255.
    public let updatesPerMessage = 8
    /// The highest local health score. While a member's own probes fail, its period and its probe timeout grow by a
    /// factor of up to 1 + this (Dadgar, Phillips and Currey, "Lifeguard", arXiv 1707.00788, section IV.A). 0 is plain
    /// SWIM.
    public package(set) var localHealthLimit = 0
    /// The number of periods after which a member pings one that it considers dead, so that the two sides of a healed
    /// partition find each other again. Not in the paper. 0 is never.
    public package(set) var deadContactInterval = 0

    public static let standard = Settings()

    /// How long a suspicion lasts in a group of `members`.
    ///
    /// - Parameter confirmations: the number of its accusers besides the first. The default gives the shortest time.
    public func suspicionTimeout(members: Int, confirmations: Int = .max) -> Nanoseconds {
      guard suspicionFormula == .memberlist else {
        return period * Int64(suspicionMultiplier * Self.ceilingOfLog2(members + 1))
      }
      let scale = max(1, Elementary.logarithm(Double(members)) / Elementary.logarithm(10))
      let least = Double(period.count) * Double(suspicionMultiplier) * scale
      let expected = expectedConfirmations(members: members)
      guard confirmations < expected else { return Nanoseconds(Int64(least)) }
      let progress = Elementary.logarithm(Double(confirmations + 1)) / Elementary.logarithm(Double(expected + 1))
      return Nanoseconds(Int64(least * (6 - 5 * progress)))
    }

    func expectedConfirmations(members: Int) -> Int {
      suspicionFormula == .swim || members < suspicionMultiplier ? 0 : max(0, suspicionMultiplier - 2)
    }

    /// The number of messages in which one member sends an update, in a group of `members`.
    public func transmissions(members: Int) -> Int { max(1, lambda * Self.ceilingOfLog2(members)) }

    /// - Precondition: `number` is at least 1.
    static func ceilingOfLog2(_ number: Int) -> Int { Int.bitWidth - (number - 1).leadingZeroBitCount }
  }
}
