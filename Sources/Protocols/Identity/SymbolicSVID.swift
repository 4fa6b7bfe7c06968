/// An X.509-SVID in a simulation: what the certificate says, without its bytes.
package struct SymbolicSVID: Hashable, Sendable {
  package var serial: UInt64 = 0
  /// The number of the host whose ID it states.
  package var subject: UInt32 = 0
  package var validity = Validity(from: 0, through: 0)
  package var root = Root(0, Validity(from: 0, through: 0))
  /// Whether it is signed by a foreign authority that has the names of `root`, and other keys.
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
  /// The serial number that an OCSP response is about; nil for a CRL.
  package var serial: UInt64?
  package var revoked: [UInt64] = []

  package init() {}

  package init(_ validity: Validity, revoked: [UInt64]) { (self.validity, self.revoked) = (validity, revoked) }

  /// The OCSP response that says the same as this CRL.
  package func response(about serial: UInt64) -> RevocationStatement {
    var response = RevocationStatement(validity, revoked: revoked.filter { $0 == serial })
    response.serial = serial
    return response
  }

  package func covers(_ serial: UInt64) -> Bool { self.serial ?? serial == serial }
}

/// Judges the SVIDs of a simulation. All verifiers give the same results, so that a run has one digest with each of them.
package protocol SVIDVerifier: Sendable {
  /// Returns the first rule that the SVID breaks; nil if it is accepted.
  func brokenRule(
    of svid: SymbolicSVID, expecting subject: UInt32, roots: [Root], _ statement: RevocationStatement?,
    _ mode: RevocationMode,
    at now: UnixTime
  ) -> Refusal.Rule?
}

package struct SymbolicVerifier: SVIDVerifier {
  package init() {}

  package func brokenRule(
    of svid: SymbolicSVID, expecting subject: UInt32, roots: [Root], _ statement: RevocationStatement?,
    _ mode: RevocationMode,
    at now: UnixTime
  ) -> Refusal.Rule? {
    guard roots.contains(svid.root) else { return .unknownIssuer }
    guard !svid.isForged else { return .signature }
    if let rule = svid.root.validity.brokenRule(at: now) ?? svid.validity.brokenRule(at: now) { return rule }
    guard svid.subject == subject else { return .unexpectedID }
    guard mode != .off else { return nil }
    if let statement, statement.covers(svid.serial) {
      // A revocation is final, so an outdated statement still proves it.
      if statement.revoked.contains(svid.serial) { return .revoked }
      if statement.validity.isCurrentStatement(at: now) { return nil }
    }
    return mode == .hardFail ? .revocationUnknown : nil
  }
}
