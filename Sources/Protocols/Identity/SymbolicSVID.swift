/// A simulated X.509-SVID: the certificate's fields without encoding or cryptography.
package struct SymbolicSVID: Hashable, Sendable {
  package var serial: UInt64 = 0
  /// The index of the host that the SVID identifies.
  package var subject: UInt32 = 0
  package var validity = Validity(from: 0, through: 0)
  package var root = Root(0, Validity(from: 0, through: 0))
  /// True if the SVID was signed by a foreign CA with the same names as `root` but different keys.
  package var isForged = false

  package init() {}

  package init(serial: UInt64, subject: UInt32, validity: Validity, root: Root) {
    self.serial = serial
    self.subject = subject
    self.validity = validity
    self.root = root
  }
}

/// A CRL or an OCSP response in a simulation.
package struct RevocationStatement: Hashable, Sendable {
  package var validity = Validity(from: 0, through: 0)
  /// The serial number that an OCSP response covers, or nil for a CRL.
  package var serial: UInt64?
  package var revoked: [UInt64] = []

  package init() {}

  package init(_ validity: Validity, revoked: [UInt64]) {
    self.validity = validity
    self.revoked = revoked
  }

  /// Derives the OCSP response for one serial number from this CRL.
  package func response(about serial: UInt64) -> RevocationStatement {
    var response = RevocationStatement(validity, revoked: revoked.filter { $0 == serial })
    response.serial = serial
    return response
  }

  package func covers(_ serial: UInt64) -> Bool { self.serial ?? serial == serial }
}

/// Verifies simulated SVIDs. All implementations must return the same results, so that a run's digest does not
/// depend on the verifier.
package protocol SVIDVerifier: Sendable {
  /// Returns the first rule that the SVID violates, or nil if it is accepted.
  func violatedRule(
    of svid: SymbolicSVID, expecting subject: UInt32, roots: [Root], _ statement: RevocationStatement?,
    _ mode: RevocationMode,
    at now: UnixTime
  ) -> VerificationError.Rule?
}

package struct SymbolicVerifier: SVIDVerifier {
  package init() {}

  package func violatedRule(
    of svid: SymbolicSVID, expecting subject: UInt32, roots: [Root], _ statement: RevocationStatement?,
    _ mode: RevocationMode,
    at now: UnixTime
  ) -> VerificationError.Rule? {
    guard roots.contains(svid.root) else { return .unknownIssuer }
    guard !svid.isForged else { return .signature }
    if let rule = svid.root.validity.violatedRule(at: now) ?? svid.validity.violatedRule(at: now) { return rule }
    guard svid.subject == subject else { return .unexpectedID }
    guard mode != .off else { return nil }
    if let statement, statement.covers(svid.serial) {
      // Revocation is permanent, so an expired CRL or response still proves it.
      if statement.revoked.contains(svid.serial) { return .revoked }
      if statement.validity.isCurrentStatement(at: now) { return nil }
    }
    return mode == .hardFail ? .revocationUnknown : nil
  }
}
