/// A property that attestation has found a node or a workload to have, such as `unix:uid:1000`.
public struct WorkloadSelector: TextValue {
  public let type, value: String
  public var description: String { "\(type):\(value)" }

  package init(type: String, value: String) { (self.type, self.value) = (type, value) }

  public init(_ text: String) throws(InvalidName) {
    let parts = text.split(separator: ":", maxSplits: 1, omittingEmptySubsequences: false)
    guard parts.count == 2, !parts.contains("") else {
      throw InvalidName(text, expected: "a selector such as unix:uid:1000")
    }
    self.init(type: String(parts[0]), value: String(parts[1]))
  }
}

/// Grants an ID to the workloads of one agent that have all of some selectors.
public struct RegistrationEntry: Hashable, Sendable, Codable {
  /// Identifies the entry. If it is empty in a new entry, the server chooses it.
  public var name = ""
  public var id: SPIFFEID
  /// The agent that may hand out the ID.
  public var parent: SPIFFEID
  public var selectors: [WorkloadSelector]
  /// In seconds; 0 for the server's default.
  public var x509Lifetime: Int32 = 0, jwtLifetime: Int32 = 0
  public var dnsNames: [String] = []
  /// The other trust domains whose bundles the workloads receive.
  public var federatesWith: [TrustDomain] = []
  /// Whether the holder of the ID may administer the server.
  public var isAdmin = false
  /// When the entry stops granting the ID; 0 for never.
  public var expiry: UnixTime = 0
  /// Helps a workload with several SVIDs to choose one.
  public var hint = ""
  /// The number of changes, which the server counts.
  public var revision: Int64 = 0

  public init(id: SPIFFEID, parent: SPIFFEID, selectors: [WorkloadSelector]) {
    self.id = id
    self.parent = parent
    self.selectors = selectors
  }

  package func isInForce(at now: UnixTime) -> Bool { expiry == 0 || now < expiry }
}

/// An agent that a server knows.
public struct AttestedAgent: Hashable, Sendable, Codable {
  public let id: SPIFFEID
  /// The name of the attestor, such as `join_token`.
  public let method: String
  /// A banned agent cannot attest again until it is evicted.
  public var isBanned: Bool

  package init(id: SPIFFEID, method: String, isBanned: Bool = false) {
    self.id = id
    self.method = method
    self.isBanned = isBanned
  }
}

/// The server's side of one attempt of a node to prove what it is.
package struct NodeAttestation: Hashable, Sendable {
  package enum Method: String, CaseIterable, Sendable {
    /// A secret that can be used once.
    case joinToken = "join_token"
    /// Proof of possession of the key of a certificate that the node was provisioned with.
    case x509pop

    /// - Parameter claim: the token, or the fingerprint of the certificate.
    package func agentID(_ claim: String, in domain: TrustDomain) throws(InvalidName) -> SPIFFEID {
      try SPIFFEID(domain, path: "/spire/agent/\(rawValue)/\(claim)")
    }
  }

  package enum State: Hashable, Sendable {
    /// The node has to sign the nonce.
    case challenged(nonce: [UInt8], until: UnixTime)
    /// The registry decides.
    case complete
    case failed
  }

  let method: Method
  let claim: String
  let key: [UInt8]
  /// The public key in the node's certificate.
  package var nodeKey: [UInt8]?
  package private(set) var state: State

  /// - Parameters:
  ///   - claim: the token, or the fingerprint of a certificate whose chain the caller has validated.
  ///   - key: the public key for which the node wants an SVID.
  package init(_ method: Method, claim: String, key: [UInt8], nonce: [UInt8], at now: UnixTime) {
    self.method = method
    self.claim = claim
    self.key = key
    state = method == .joinToken ? .complete : .challenged(nonce: nonce, until: now + 30)
  }

  /// Takes the node's answer to the challenge. There is no second try.
  package mutating func answer(at now: UnixTime, signs: (_ nonce: [UInt8]) -> Bool) {
    if case .challenged(let nonce, let until) = state, now <= until, signs(nonce) {
      state = .complete
    } else {
      state = .failed
    }
  }
}
