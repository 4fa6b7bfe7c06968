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
    "messages_refused", .count, "Messages rejected because the sender failed authentication.")
  static let wronglyRefused = Self(
    "wrongly_refused", .count,
    "Rejected messages from hosts that are registered, not revoked and not impersonated."
  )
  static let wronglyAccepted = Self(
    "wrongly_accepted", .count, "Accepted messages with a revoked SVID or a stolen key.")
  static let lockoutTime = Self(
    "lockout_time", .duration,
    "For each host, the longest period during which all its messages on one link were wrongly rejected."
  )
  static let exposureTime = Self(
    "exposure_time", .duration,
    "For each revocation and each successful impersonation, the time until the last wrongly accepted message.")
  static let svidRenewals = Self("svid_renewals", .count, "The number of workload SVID renewals.")
  static let renewalTime = Self(
    "renewal_time", .duration, "The time from a workload SVID being due for renewal until the agent has a new one.")
  static let renewalPeak = Self("renewal_peak", .count, "The maximum number of renewals in one second.")
  static let revocations = Self(
    "revocations", .count, "The number of times a host's SVIDs were revoked by a fault or a control loop.")
  static let reattestations = Self(
    "reattestations", .count, "The number of re-attestations started by control loops.")
  static let peerQuarantines = Self(
    "peer_quarantines", .count, "The number of times an agent's control loop quarantined a peer.")
}
