/// The error for a request that an identity server rejects.
public struct RegistryError: Error, Hashable, Sendable, CustomStringConvertible {
  /// The error category. Raw values match the gRPC status codes.
  public enum Code: Int32, Sendable {
    case unknown = 2, invalidArgument = 3, notFound = 5, alreadyExists = 6, permissionDenied = 7,
      failedPrecondition = 9
  }

  public let code: Code
  public let description: String

  package init(_ code: Code, _ description: String) {
    self.code = code
    self.description = description
  }
}

/// The SPIRE server state for a trust domain: registration entries, agents, issued SVIDs and federation data.
/// Simulated servers replicate this value, and the embedded server persists it.
package struct IdentityRegistry: Hashable, Sendable {
  package struct Issued: Hashable, Sendable {
    package let serial: UInt64
    package let expiry: UnixTime
    package let revokedAt: UnixTime?

    package init(serial: UInt64, expiry: UnixTime, revokedAt: UnixTime? = nil) {
      self.serial = serial
      self.expiry = expiry
      self.revokedAt = revokedAt
    }
  }

  package struct JoinToken: Hashable, Sendable {
    package let expiry: UnixTime
    /// The public key of the agent that used the token, or nil if it is unused.
    package fileprivate(set) var key: [UInt8]?

    package init(expiry: UnixTime, key: [UInt8]? = nil) {
      self.expiry = expiry
      self.key = key
    }
  }

  /// How long an expired SVID is retained, in seconds, to allow for peers whose clocks are behind.
  private static let retention: Int64 = 3_600

  package let trustDomain: TrustDomain
  package private(set) var entriesByParent: [SPIFFEID: [RegistrationEntry]] = [:]
  /// The parent ID of each entry, keyed by entry name.
  package private(set) var parents: [String: SPIFFEID] = [:]
  package private(set) var agents: [SPIFFEID: AttestedAgent] = [:]
  /// Maps each node's public key to the fingerprint of the certificate used in its first attestation.
  package private(set) var fingerprints: [[UInt8]: String] = [:]
  package private(set) var tokens: [String: JoinToken] = [:]
  /// The issued SVIDs that are not revoked, keyed by the SPIFFE ID of their holder.
  package private(set) var issued: [SPIFFEID: [Issued]] = [:]
  /// The revoked SVIDs, in order of revocation.
  package private(set) var revoked: [Issued] = []
  package private(set) var federatedBundles: [TrustDomain: TrustBundle] = [:]
  package var relationships: [TrustDomain: FederationRelationship] = [:]

  package init(_ trustDomain: TrustDomain) { self.trustDomain = trustDomain }

  /// Restores a stored registry.
  package init(
    _ trustDomain: TrustDomain, entriesByParent: [SPIFFEID: [RegistrationEntry]], parents: [String: SPIFFEID],
    agents: [SPIFFEID: AttestedAgent], fingerprints: [[UInt8]: String], tokens: [String: JoinToken],
    issued: [SPIFFEID: [Issued]], revoked: [Issued], federatedBundles: [TrustDomain: TrustBundle],
    relationships: [TrustDomain: FederationRelationship]
  ) {
    self.trustDomain = trustDomain
    self.entriesByParent = entriesByParent
    self.parents = parents
    self.agents = agents
    self.fingerprints = fingerprints
    self.tokens = tokens
    self.issued = issued
    self.revoked = revoked
    self.federatedBundles = federatedBundles
    self.relationships = relationships
  }

  // MARK: Entries

  package var entries: [RegistrationEntry] { entriesByParent.values.joined().sorted { $0.name < $1.name } }

  package func entry(named name: String) throws(RegistryError) -> RegistrationEntry {
    guard let parent = parents[name], let entry = entriesByParent[parent]?.first(where: { $0.name == name }) else {
      throw RegistryError(.notFound, "registration entry \(name) not found")
    }
    return entry
  }

  /// Returns the unexpired registration entries whose parent is `agent`.
  package func entries(of agent: SPIFFEID, at now: UnixTime) -> [RegistrationEntry] {
    entriesByParent[agent, default: []].filter { $0.isActive(at: now) }
  }

  /// Returns the agent's registration entries that match a workload. An entry matches if `selectors` contains all
  /// of the entry's selectors.
  package func entries(of agent: SPIFFEID, matching selectors: [WorkloadSelector], at now: UnixTime)
    -> [RegistrationEntry]
  {
    entries(of: agent, at: now).filter { $0.selectors.allSatisfy(selectors.contains) }
  }

  package mutating func create(_ entry: RegistrationEntry) throws(RegistryError) {
    guard parents[entry.name] == nil else {
      throw RegistryError(.alreadyExists, "registration entry \(entry.name) already exists")
    }
    try check(entry)
    parents[entry.name] = entry.parent
    entriesByParent[entry.parent, default: []].append(entry)
  }

  package mutating func update(_ entry: RegistrationEntry) throws(RegistryError) {
    try check(entry)
    var entry = entry
    entry.revision = try delete(entry.name).revision + 1
    try create(entry)
  }

  @discardableResult
  package mutating func delete(_ name: String) throws(RegistryError) -> RegistrationEntry {
    let entry = try entry(named: name)
    parents[name] = nil
    entriesByParent[entry.parent]?.removeAll { $0.name == name }
    return entry
  }

  package func checkWorkloadID(_ id: SPIFFEID) throws(RegistryError) {
    guard id.trustDomain == trustDomain, !id.path.isEmpty, !id.isReserved else {
      throw RegistryError(
        .invalidArgument, "found \(id); expected an ID in \(trustDomain) with a path outside of /spire")
    }
  }

  private func check(_ entry: RegistrationEntry) throws(RegistryError) {
    try checkWorkloadID(entry.id)
    guard entry.parent.trustDomain == trustDomain else {
      throw RegistryError(.invalidArgument, "found the parent \(entry.parent); expected an ID in \(trustDomain)")
    }
    guard !entry.selectors.isEmpty else {
      throw RegistryError(.invalidArgument, "a registration entry requires at least one selector")
    }
    guard min(entry.x509Lifetime, entry.jwtLifetime) >= 0 else {
      throw RegistryError(.invalidArgument, "an SVID lifetime must not be negative")
    }
    if let unknown = entry.federatesWith.first(where: { federatedBundles[$0] == nil }) {
      throw RegistryError(.invalidArgument, "no trust bundle for \(unknown)")
    }
    let similar = entriesByParent[entry.parent]?.first {
      $0.name != entry.name && $0.id == entry.id && Set($0.selectors) == Set(entry.selectors)
    }
    if let similar {
      throw RegistryError(
        .alreadyExists, "registration entry \(similar.name) has the same ID, parent and selectors")
    }
  }

  // MARK: Agents

  package mutating func addToken(_ token: String, until expiry: UnixTime) throws(RegistryError) {
    guard tokens[token] == nil else { throw RegistryError(.alreadyExists, "the join token already exists") }
    tokens[token] = JoinToken(expiry: expiry)
  }

  /// Admits an agent and returns its ID. A join token may be retried with the same key, because the response may
  /// have been lost.
  package mutating func admit(_ attestation: NodeAttestation, at now: UnixTime) throws(RegistryError) -> SPIFFEID {
    // A node that presents a different certificate for the same key keeps its ID, and therefore its ban. Anyone can
    // create such a certificate by changing an ECDSA signature (r, s) to (r, -s).
    let claim = attestation.nodeKey.flatMap { fingerprints[$0] } ?? attestation.claim
    guard attestation.state == .complete, let id = try? attestation.method.agentID(claim, in: trustDomain) else {
      throw RegistryError(.permissionDenied, "attestation failed")
    }
    guard agents[id]?.isBanned != true else { throw RegistryError(.permissionDenied, "the agent is banned") }
    if attestation.method == .joinToken {
      guard let token = tokens[attestation.claim], now < token.expiry,
        token.key == nil || token.key == attestation.key && agents[id] != nil
      else { throw RegistryError(.permissionDenied, "the join token does not exist, has expired or has been used") }
      tokens[attestation.claim]?.key = attestation.key
    }
    if let key = attestation.nodeKey { fingerprints[key] = claim }
    agents[id] = AttestedAgent(id: id, method: attestation.method.rawValue)
    return id
  }

  /// Evicts or bans an agent, and revokes the SVIDs issued to the agent and its workloads.
  package mutating func evict(_ agent: SPIFFEID, bans: Bool, at now: UnixTime) throws(RegistryError) {
    guard agents[agent] != nil else { throw RegistryError(.notFound, "agent \(agent) not found") }
    if bans { agents[agent]?.isBanned = true } else { agents[agent] = nil }
    revokeAll(of: agent, at: now)
  }

  // MARK: SVIDs

  package mutating func record(serial: UInt64, until expiry: UnixTime, holder: SPIFFEID, at now: UnixTime) {
    issued[holder]?.removeAll { $0.expiry + Self.retention < now }
    issued[holder, default: []].append(Issued(serial: serial, expiry: expiry))
  }

  package mutating func revokeAll(of holder: SPIFFEID, at now: UnixTime) {
    revoked.removeAll { $0.expiry + Self.retention < now }
    revoked += (issued.removeValue(forKey: holder) ?? []).map {
      Issued(serial: $0.serial, expiry: $0.expiry, revokedAt: now)
    }
  }

  /// Returns true if the SVID was issued and is not revoked.
  ///
  /// - Parameter holder: the expected holder, or nil for any holder.
  package func isGood(serial: UInt64, holder: SPIFFEID?) -> Bool {
    (holder.map { issued[$0] ?? [] } ?? Array(issued.values.joined())).contains { $0.serial == serial }
  }

  // MARK: Federation

  /// Stores the bundle of a federated trust domain. Rejects an older bundle, because it would restore removed
  /// roots.
  package mutating func federate(_ bundle: TrustBundle) throws(RegistryError) {
    guard bundle.trustDomain != trustDomain else {
      throw RegistryError(.invalidArgument, "\(trustDomain) is the server's own trust domain")
    }
    if let known = federatedBundles[bundle.trustDomain], bundle.sequence < known.sequence {
      throw RegistryError(
        .failedPrecondition,
        "found the bundle sequence number \(bundle.sequence); expected at least \(known.sequence)")
    }
    federatedBundles[bundle.trustDomain] = bundle
  }

  package mutating func removeBundle(of domain: TrustDomain) throws(RegistryError) {
    if let entry = entries.first(where: { $0.federatesWith.contains(domain) }) {
      throw RegistryError(.failedPrecondition, "registration entry \(entry.name) federates with \(domain)")
    }
    guard federatedBundles.removeValue(forKey: domain) != nil else {
      throw RegistryError(.notFound, "no trust bundle for \(domain)")
    }
  }
}
