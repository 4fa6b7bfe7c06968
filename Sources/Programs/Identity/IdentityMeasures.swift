import FaultlineScenarios

extension IdentitySettings {
  package static let measures: [Scenario.Measure] = [
    .messagesRefused, .wronglyRefused, .wronglyAccepted, .lockoutTime, .exposureTime, .svidRenewals, .renewalTime,
    .renewalPeak, .revocations, .reattestations, .peerQuarantines,
  ]
}

extension Scenario.Measure {
  static let messagesRefused = Self(
    "messages_refused", .count, "The number of messages rejected because the sender failed authentication.")
  static let wronglyRefused = Self(
    "wrongly_refused", .count,
    "The number of messages rejected although the sender was registered and neither revoked nor impersonated."
  )
  static let wronglyAccepted = Self(
    "wrongly_accepted", .count, "The number of messages accepted from senders with a revoked SVID or a stolen key.")
  static let lockoutTime = Self(
    "lockout_time", .duration,
    "The longest period during which a peer wrongly rejected all messages from a host, measured per host."
  )
  static let exposureTime = Self(
    "exposure_time", .duration,
    "The time from each SVID revocation or successful impersonation until the last wrongly accepted message.")
  static let svidRenewals = Self("svid_renewals", .count, "The number of workload SVID renewals.")
  static let renewalTime = Self(
    "renewal_time", .duration, "The time that an agent takes to obtain a new workload SVID once renewal is due.")
  static let renewalPeak = Self(
    "renewal_peak", .count, "The maximum number of workload SVID renewals in one second.")
  static let revocations = Self(
    "revocations", .count, "The number of times a host's SVIDs were revoked by a fault or a control loop.")
  static let reattestations = Self(
    "reattestations", .count, "The number of times an agent's control loop restarted node attestation.")
  static let peerQuarantines = Self(
    "peer_quarantines", .count, "The number of times an agent's control loop quarantined a peer.")
}
