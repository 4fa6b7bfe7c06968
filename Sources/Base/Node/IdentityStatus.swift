import FaultlinePrimitives

/// A request from a process to the identity agent on its host.
public enum IdentityRequest: UInt8, Sendable {
  /// Requests an `IdentityStatus`, which is delivered as an `admin` input.
  case status
  /// Makes the agent call the identity servers now, which shows whether they are available.
  case sync
  /// Makes the agent get a new certificate now. A revoked agent attests again first.
  case renew
}

/// What the identity agent of a host knows about the host's certificate and about those of its peers.
package struct IdentityStatus: AdministratorCommand, Hashable {
  /// The elapsed fraction of the certificate's lifetime. It is 1 if the host has no valid certificate, or lacks the
  /// revocation data that it needs to accept its peers.
  package var age = 0.0
  package var isRevoked = false
  /// A number that changes with each successful call to the identity servers.
  package var successfulCalls: UInt64 = 0
  /// The peers that were rejected since the last status because their certificates are revoked, in ascending order.
  package var revokedPeers: [NodeID] = []
  /// The peers that were rejected since the last status for another reason, such as expiry, in ascending order.
  package var invalidPeers: [NodeID] = []

  package init() {}

  package var summary: String {
    "note that its identity is \(isRevoked ? "revoked" : age < 1 ? "valid" : "unusable")"
  }

  package func fold(into digest: inout Digest) {
    digest.fold(age.bitPattern, successfulCalls)
    digest.fold(isRevoked ? 1 : 0, UInt64(revokedPeers.count))
    for peer in revokedPeers + invalidPeers { digest.fold(UInt64(peer.rawValue)) }
  }
}
