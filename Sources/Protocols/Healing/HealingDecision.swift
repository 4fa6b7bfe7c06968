import FaultlineControlLoop
import FaultlinePrimitives

/// A decision to apply a remediation. A Raft group commits it before it acts. The commit proves that the deciding
/// leader has a quorum, and tells later leaders what has been tried.
package struct HealingDecision: Hashable, Sendable {
  /// The first byte of the log entry. It differs from that of every key-value command.
  private static let marker: UInt8 = 0xFE

  package let remediation: Remediation
  package let subject: NodeID

  package init(_ remediation: Remediation, _ subject: NodeID) {
    self.remediation = remediation
    self.subject = subject
  }

  /// The command of the log entry.
  package var bytes: [UInt8] {
    var writer = WireWriter()
    writer.write(Self.marker)
    writer.write(remediation.rawValue)
    writer.write(subject.rawValue)
    return writer.bytes
  }

  /// Decodes the command of a log entry. Returns nil if it is another kind of command.
  package init?(_ bytes: [UInt8]) {
    var reader = WireReader(bytes)
    guard (try? reader.byte()) == Self.marker,
      let remediation = try? reader.one(of: ManagedSystem.cluster.remediations),
      let subject = try? reader.word32(), (try? reader.end()) != nil
    else { return nil }
    self.init(remediation, NodeID(subject))
  }
}

/// The latest decisions of all leaders, with the local times at which they were committed.
struct DecisionHistory: Sendable {
  private static let capacity = 64
  private static let maxDoublings = 4

  private var decisions: [(decision: HealingDecision, at: Instant)] = []

  mutating func record(_ decision: HealingDecision, at now: Instant) {
    if decisions.count == Self.capacity { decisions.removeFirst() }
    decisions.append((decision, now))
  }

  /// Returns whether the remediation was applied too recently. Leadership transfers share one cooldown, because an
  /// overload moves with the leader.
  func isCoolingDown(_ remediation: Remediation, on node: NodeID, cooldown: Nanoseconds, at now: Instant) -> Bool {
    let memory = cooldown * Int64(Self.maxDoublings << Self.maxDoublings)
    let recent = decisions.filter {
      $0.decision.remediation == remediation && ($0.decision.subject == node || remediation == .transferLeadership)
        && now - $0.at < memory
    }
    guard let last = recent.last else { return false }
    return now - last.at < cooldown * Int64(1 << min(recent.count - 1, Self.maxDoublings))
  }

  /// Returns when the node was last replaced or removed, or the earliest instant if it was not.
  func lastFailure(of node: NodeID) -> Instant {
    let last = decisions.last {
      $0.decision.subject == node && [.replace, .remove].contains($0.decision.remediation)
    }
    return last?.at ?? Instant(nanoseconds: .min)
  }
}
