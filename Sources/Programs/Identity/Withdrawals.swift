import FaultlineIdentity

/// What the servers have told the agents about trust that has ended: roots that have left the bundle, and revoked SVIDs.
/// It is rebuilt from their messages, so that the decisions of receivers can be checked against it.
struct Withdrawals {
  /// The roots of each bundle, by its sequence number.
  private var bundles: [UInt64: [Root]] = [:]
  /// For the period of each revocation statement, the last command that all servers which signed one had applied.
  private var statements: [Validity: UInt64] = [:]

  mutating func note(_ reply: Reply) {
    guard reply.outcome == .ok else { return }
    bundles[reply.sequence] = reply.roots
    if let statement = reply.statement, let svid = reply.svid { note(statement, knowing: svid.serial) }
  }

  /// - Parameter index: the last command that the server had applied.
  mutating func note(_ statement: RevocationStatement, knowing index: UInt64) {
    statements[statement.validity] = min(index, statements[statement.validity] ?? .max)
  }

  /// Says why a receiver must not have accepted an SVID; nil if it may.
  ///
  /// - Parameters:
  ///   - sequence: that of the receiver's bundle.
  ///   - revokedBy: the command that has revoked the SVID; nil if none has.
  func flaw(of svid: SymbolicSVID, _ contact: Contact, sequence: UInt64, revokedBy: UInt64?, _ mode: RevocationMode)
    -> String?
  {
    if bundles[sequence]?.contains(svid.root) == false { return "under a root that had left its bundle" }
    guard mode != .off else { return nil }
    let statement = contact.statement.flatMap { $0.covers(svid.serial) ? $0 : nil }
    let known = statement.flatMap { statements[$0.validity] }
    if let revokedBy, let known, revokedBy <= known {
      return "with a revoked SVID, although it had a statement from after the revocation"
    }
    guard mode == .hardFail else { return nil }
    let isCurrent = [contact.holds.lowerBound, contact.holds.upperBound - 1].allSatisfy {
      statement?.validity.isCurrentStatement(at: $0) ?? false
    }
    return known != nil && isCurrent
      ? nil : "with hard-fail, and without a current statement of the servers about its SVID"
  }
}
