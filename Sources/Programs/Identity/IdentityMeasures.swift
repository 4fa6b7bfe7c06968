import FaultlineScenarios

extension IdentitySettings {
  package static let measures: [Scenario.Measure] = [
    .messagesRefused, .wronglyRefused, .wronglyAccepted, .lockoutTime, .exposureTime, .svidRenewals, .renewalTime,
    .renewalPeak,
    .revocations, .reattestations, .peerQuarantines,
  ]
}

extension Scenario.Measure {
  static let messagesRefused = Self(
    "messages_refused", .count, "Messages whose sender the receiver did not authenticate.")
  static let wronglyRefused = Self(
    "wrongly_refused", .count,
    "Refused messages of hosts that are registered, not revoked and not impersonated."
  )
  static let wronglyAccepted = Self(
    "wrongly_accepted", .count, "Accepted messages with a revoked SVID or a stolen key.")
  static let lockoutTime = Self(
    "lockout_time", .duration,
    "For each host, the longest time from one wrongly refused message to another with none accepted on that link between them."
  )
  static let exposureTime = Self(
    "exposure_time", .duration,
    "For each revocation and each successful impersonation, the time until the last such message was accepted.")
  static let svidRenewals = Self("svid_renewals", .count, "SVIDs that workloads got after their first one.")
  static let renewalTime = Self(
    "renewal_time", .duration, "The time from when an agent found such a renewal due until it had the SVID.")
  static let renewalPeak = Self("renewal_peak", .count, "The most renewals within one second.")
  static let revocations = Self(
    "revocations", .count, "How often the SVIDs of a host were revoked, by a fault or a control loop.")
  static let reattestations = Self(
    "reattestations", .count, "How often a control loop made its agent attest again.")
  static let peerQuarantines = Self(
    "peer_quarantines", .count, "How often the control loop of an agent quarantined a peer.")
}
