import FaultlineControlLoop

extension Metric {
  /// Whether this node's SVID is valid: 0 if it expired or is about to expire, otherwise 1.
  static var validity: Metric { Metric(8, .condition) }
  /// Whether this node is attested: 0 if its identity is revoked, otherwise 1.
  static var attestation: Metric { Metric(9, .condition) }
  /// Whether a peer is trusted: 0 if it presented a forged identity or another node's identity, otherwise 1.
  static var trust: Metric { Metric(10, .condition) }
}

extension Cause {
  /// The renewal of this node's SVID is long overdue.
  static var expiryNear: Cause { Cause(8, "expiry_near") }
  /// This node's identity is revoked.
  static var revocation: Cause { Cause(9, "revocation") }
  /// A peer presented a forged identity or another node's identity. That peer is the subject of the diagnosis.
  static var trustViolation: Cause { Cause(10, "trust_violation") }
}

extension Remediation {
  /// Identity remediations: renew this node's SVID, re-attest this node, or revoke the SVID that a peer presented.
  static var renew: Remediation { Remediation(6, "renew") }
  static var reattest: Remediation { Remediation(7, "reattest") }
  static var revoke: Remediation { Remediation(8, "revoke") }
}

extension ManagedSystem {
  /// An identity agent.
  static let agent = ManagedSystem(
    sensors: [
      Sensor(.validity, "validity", .expiryNear), Sensor(.attestation, "attestation", .revocation),
      Sensor(.trust, "trust", .trustViolation),
    ], remediations: [.quarantine, .renew, .reattest, .revoke],
    playbook: [
      Entry(.expiryNear, [.renew, .reattest]), Entry(.revocation, [.reattest]),
      Entry(.trustViolation, [.revoke, .quarantine]),
    ])
}
