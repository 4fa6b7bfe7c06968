/// An attested property of a node or workload, such as `unix:uid:1000`.
public struct WorkloadSelector: TextValue {
  public let type, value: String
  public var description: String { "\(type):\(value)" }

  package init(type: String, value: String) {
    self.type = type
    self.value = value
  }

  public init(_ text: String) throws(InvalidName) {
    let parts = text.split(separator: ":", maxSplits: 1, omittingEmptySubsequences: false)
    guard parts.count == 2, !parts.contains("") else {
      throw InvalidName(text, expected: "a selector such as unix:uid:1000")
    }
    self.init(type: String(parts[0]), value: String(parts[1]))
  }
}

/// A registration entry, which grants a SPIFFE ID to workloads. A workload qualifies if it runs under the entry's
/// agent and matches all of the entry's selectors.
public struct RegistrationEntry: Hashable, Sendable, Codable {
  /// The entry's unique name. If empty on creation, the server assigns one.
  public var name = ""
  public var id: SPIFFEID
  /// The SPIFFE ID of the agent that may deliver this entry's SVIDs to workloads.
  public var parent: SPIFFEID
  public var selectors: [WorkloadSelector]
  /// The X.509-SVID and JWT-SVID lifetimes in seconds; 0 selects the server's default.
  public var x509Lifetime: Int32 = 0, jwtLifetime: Int32 = 0
  public var dnsNames: [String] = []
  /// The other trust domains whose bundles the workloads receive.
  public var federatesWith: [TrustDomain] = []
  /// Whether workloads with this entry's SPIFFE ID may administer the server.
  public var isAdmin = false
  /// The time at which the entry expires, or 0 if it never does.
  public var expiry: UnixTime = 0
  /// A label that helps a workload choose among several SVIDs.
  public var hint = ""
  /// The revision number, which the server increments on every update.
  public var revision: Int64 = 0

  public init(id: SPIFFEID, parent: SPIFFEID, selectors: [WorkloadSelector]) {
    self.id = id
    self.parent = parent
    self.selectors = selectors
  }

  package func isActive(at now: UnixTime) -> Bool { expiry == 0 || now < expiry }
}

/// An agent that has attested to the server.
public struct AttestedAgent: Hashable, Sendable, Codable {
  public let id: SPIFFEID
  /// The name of the attestor, such as `join_token`.
  public let method: String
  /// Whether the agent is banned. A banned agent cannot attest again until it is evicted.
  public var isBanned: Bool

  package init(id: SPIFFEID, method: String, isBanned: Bool = false) {
    self.id = id
    self.method = method
    self.isBanned = isBanned
  }
}

/// The server-side state of one node attestation attempt.
package struct NodeAttestation: Hashable, Sendable {
  package enum Method: String, CaseIterable, Sendable {
    /// Attestation with a single-use secret token.
    case joinToken = "join_token"
    /// Proof of possession of the private key for a pre-provisioned node certificate.
    case x509pop

    /// Returns the SPIFFE ID of an agent that attests with this method.
    ///
    /// - Parameter claim: the join token, or the fingerprint of the certificate.
    package func agentID(_ claim: String, in domain: TrustDomain) throws(InvalidName) -> SPIFFEID {
      try SPIFFEID(domain, path: "/spire/agent/\(rawValue)/\(claim)")
    }
  }

  package enum State: Hashable, Sendable {
    /// The node must sign the nonce before the deadline.
    case challenged(nonce: [UInt8], until: UnixTime)
    /// The attestation handshake is complete. `IdentityRegistry` still decides whether to admit the node.
    case complete
    case failed
  }

  let method: Method
  let claim: String
  let key: [UInt8]
  /// The public key in the node's certificate.
  package var nodeKey: [UInt8]?
  package private(set) var state: State

  /// Starts an attestation. With `x509pop`, the node has 30 s to sign `nonce`.
  ///
  /// - Parameters:
  ///   - claim: the join token, or the fingerprint of a certificate whose chain the caller has validated.
  ///   - key: the public key for the requested SVID.
  package init(_ method: Method, claim: String, key: [UInt8], nonce: [UInt8], at now: UnixTime) {
    self.method = method
    self.claim = claim
    self.key = key
    state = method == .joinToken ? .complete : .challenged(nonce: nonce, until: now + 30)
  }

  /// Verifies the node's response to the challenge. A failed challenge cannot be retried.
  package mutating func verifyResponse(at now: UnixTime, signs: (_ nonce: [UInt8]) -> Bool) {
    if case .challenged(let nonce, let until) = state, now <= until, signs(nonce) {
      state = .complete
    } else {
      state = .failed
    }
  }
}
