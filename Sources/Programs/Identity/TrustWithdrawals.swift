import FaultlineIdentity

/// The root CA removals and SVID revocations that the servers announced to agents. They are reconstructed from
/// server messages and used to check whether a node was right to accept an SVID.
struct TrustWithdrawals {
  /// The root CAs in each version of the trust bundle, keyed by the bundle's sequence number.
  private var bundles: [UInt64: [Root]] = [:]
  /// For each CRL or OCSP response, the index of the last command applied before it was signed, keyed by its
  /// validity period. If several CRLs or responses share a validity period, the lowest index is kept.
  private var statements: [Validity: UInt64] = [:]

  mutating func observe(_ reply: Reply) {
    guard reply.outcome == .ok else { return }
    bundles[reply.sequence] = reply.roots
    if let statement = reply.statement, let svid = reply.svid { observe(statement, appliedIndex: svid.serial) }
  }

  /// Records that a server signed a CRL or OCSP response.
  ///
  /// - Parameter index: the index of the last command that the server had applied.
  mutating func observe(_ statement: RevocationStatement, appliedIndex index: UInt64) {
    statements[statement.validity] = min(index, statements[statement.validity] ?? .max)
  }

  /// Returns the reason a receiver should have rejected an SVID, or nil if accepting it was correct.
  ///
  /// - Parameters:
  ///   - sequence: the sequence number of the receiver's bundle.
  ///   - revokedBy: the index of the command that revoked the SVID, or nil if it is not revoked.
  func problem(
    of svid: SymbolicSVID, _ decision: PeerDecision, sequence: UInt64, revokedBy: UInt64?, _ mode: RevocationMode
  )
    -> String?
  {
    if bundles[sequence]?.contains(svid.root) == false {
      return "with an SVID whose root CA was removed from the trust bundle"
    }
    guard mode != .off else { return nil }
    let statement = decision.statement.flatMap { $0.covers(svid.serial) ? $0 : nil }
    let known = statement.flatMap { statements[$0.validity] }
    if let revokedBy, let known, revokedBy <= known {
      return "with a revoked SVID, although it had a CRL or OCSP response from after the revocation"
    }
    guard mode == .hardFail else { return nil }
    let isCurrent = [decision.validDuring.lowerBound, decision.validDuring.upperBound - 1].allSatisfy {
      statement?.validity.isCurrentStatement(at: $0) ?? false
    }
    return known != nil && isCurrent
      ? nil : "in hard-fail mode without a current CRL or OCSP response for its SVID"
  }
}
