import FaultlineControlLoop
import FaultlineNode
import FaultlinePrimitives

/// A node's restart of itself. The node leaves service, finishes its requests, writes the reason to disk, and exits.
struct SelfRestart: Sendable {
  /// The delay between a node's quarantine and its restart, which lets the quarantine propagate.
  private static let quarantineDelay = Nanoseconds.seconds(1)
  /// The timeout after which a node restarts even if it is not quarantined or still has requests in progress.
  private static let drainTimeout = Nanoseconds.seconds(6)
  /// After a node restarts itself, it refuses to restart for the same cause for this long. This forces the control
  /// loop to try a different remediation.
  private static let suppressionWindow = Nanoseconds.seconds(300)

  struct Pending: Sendable {
    let ticket: Ticket
    let attempt: Int
    let cause: Cause
    /// The deadline at which the node restarts even if it has not finished draining.
    let due: Instant
    /// The time at which the node was quarantined, after which other nodes own its keys and route around it.
    var quarantinedAt: Instant?
    /// The write that records the restart for the next incarnation.
    var write: WriteToken?
  }

  /// The restart in progress, if any.
  private(set) var pending: Pending?
  /// The last restart, recorded by an earlier incarnation of this node.
  var last: MeshRecord.Restart?

  /// Whether the node recently restarted for the same cause, which means that restarting did not help. Memory
  /// pressure is exempt, because a restart frees memory every time. Restarts requested by a `LoopController` have
  /// no cause and are also exempt.
  func isSuppressed(for cause: Cause, at wall: Instant) -> Bool {
    guard let last, cause != .memoryPressure, cause != .policyDecision, last.cause == cause.rawValue else {
      return false
    }
    return wall - last.at < Self.suppressionWindow && wall >= last.at
  }

  mutating func begin(_ ticket: Ticket, _ attempt: Int, for cause: Cause, at now: Instant) {
    pending = Pending(ticket: ticket, attempt: attempt, cause: cause, due: now + Self.drainTimeout)
  }

  mutating func abandon(_ ticket: Ticket) {
    // The restart can no longer be canceled once its record is being written.
    if let restart = pending, restart.ticket == ticket, restart.write == nil { pending = nil }
  }

  /// Notes the progress of the pending restart, and returns whether the node has drained or its deadline has passed.
  mutating func advance(isQuarantined: Bool, isIdle: Bool, at now: Instant) -> Bool {
    guard let restart = pending else { return false }
    if isQuarantined, restart.quarantinedAt == nil { pending?.quarantinedAt = now }
    let hasLeftService = restart.quarantinedAt.map { now - $0 >= Self.quarantineDelay } ?? false
    return hasLeftService && isIdle || now >= restart.due
  }

  /// Returns the record of the pending restart for the next incarnation, which the caller must write as `token`.
  mutating func beginWrite(_ token: WriteToken, limit: RemediationLimit?, at wall: Instant) -> MeshRecord.Restart {
    pending!.write = token
    var record = MeshRecord.Restart(at: wall, cause: pending!.cause.rawValue)
    if let limit, let last { record.earlier = (last.earlier + [last.at]).suffix(limit.remediations - 1) }
    return record
  }
}
