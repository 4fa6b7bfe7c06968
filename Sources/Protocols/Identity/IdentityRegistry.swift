/// A request that an identity server refuses.
public struct RegistryError: Error, Hashable, Sendable, CustomStringConvertible {
  /// The numbers are those of gRPC's status codes.
  public enum Code: Int32, Sendable {
    case unknown = 2, invalidArgument = 3, notFound = 5, alreadyExists = 6, permissionDenied = 7,
      failedPrecondition = 9
  }

  public let code: Code
  public let description: String

  package init(_ code: Code, _ description: String) { (self.code, self.description) = (code, description) }
}

/// What the servers of a trust domain know about entries, agents, issued SVIDs and other trust domains. The simulated servers
/// replicate this value, and the embedded server stores it.
package struct IdentityRegistry: Hashable, Sendable, Codable {
  package struct Issued: Hashable, Sendable, Codable {
    package let serial: UInt64
    let expiry: UnixTime
    package fileprivate(set) var revokedAt: UnixTime?
  }

  private struct JoinToken: Hashable, Sendable, Codable {
    let expiry: UnixTime
    /// The key of the agent that has used it.
    var key: [UInt8]?
  }

  /// The seconds for which an expired SVID is remembered, for peers whose clocks are behind.
  private static let retention: Int64 = 3_600

  package let trustDomain: TrustDomain
  private var entriesByParent: [SPIFFEID: [RegistrationEntry]] = [:]
  /// By the name of the entry.
  private var parents: [String: SPIFFEID] = [:]
  package private(set) var agents: [SPIFFEID: AttestedAgent] = [:]
  /// The fingerprint with which each node key has attested first.
  private var fingerprints: [[UInt8]: String] = [:]
  private var tokens: [String: JoinToken] = [:]
  /// The SVIDs that are not revoked, by the ID with which they would be revoked.
  private var issued: [SPIFFEID: [Issued]] = [:]
  /// In the order of revocation.
  package private(set) var revoked: [Issued] = []
  package private(set) var federatedBundles: [TrustDomain: TrustBundle] = [:]
  package var relationships: [TrustDomain: FederationRelationship] = [:]

  package init(_ trustDomain: TrustDomain) { self.trustDomain = trustDomain }

  // MARK: Entries

  package var entries: [RegistrationEntry] { entriesByParent.values.joined().sorted { $0.name < $1.name } }

  package func entry(named name: String) throws(RegistryError) -> RegistrationEntry {
    guard let parent = parents[name], let entry = entriesByParent[parent]?.first(where: { $0.name == name }) else {
      throw RegistryError(.notFound, "there is no entry \(name)")
    }
    return entry
  }

  /// The entries that an agent may hand out.
  package func entries(of agent: SPIFFEID, at now: UnixTime) -> [RegistrationEntry] {
    entriesByParent[agent, default: []].filter { $0.isInForce(at: now) }
  }

  /// Workload attestation: the entries of which the workload has all selectors.
  package func entries(of agent: SPIFFEID, matching selectors: [WorkloadSelector], at now: UnixTime)
    -> [RegistrationEntry]
  {
    entries(of: agent, at: now).filter { $0.selectors.allSatisfy(selectors.contains) }
  }

  package mutating func create(_ entry: RegistrationEntry) throws(RegistryError) {
    guard parents[entry.name] == nil else {
      throw RegistryError(.alreadyExists, "there is an entry \(entry.name) already")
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
      throw RegistryError(.invalidArgument, "found the parent \(entry.parent); expected one in \(trustDomain)")
    }
    guard !entry.selectors.isEmpty else { throw RegistryError(.invalidArgument, "expected at least one selector") }
    guard min(entry.x509Lifetime, entry.jwtLifetime) >= 0 else {
      throw RegistryError(.invalidArgument, "a lifetime is negative")
    }
    if let unknown = entry.federatesWith.first(where: { federatedBundles[$0] == nil }) {
      throw RegistryError(.invalidArgument, "there is no bundle of \(unknown)")
    }
    let similar = entriesByParent[entry.parent]?.first {
      $0.name != entry.name && $0.id == entry.id && Set($0.selectors) == Set(entry.selectors)
    }
    if let similar {
      throw RegistryError(.alreadyExists, "the entry \(similar.name) has the same ID, parent and selectors")
    }
  }

  // MARK: Agents

  package mutating func addToken(_ token: String, until expiry: UnixTime) throws(RegistryError) {
    guard tokens[token] == nil else { throw RegistryError(.alreadyExists, "there is such a join token already") }
    tokens[token] = JoinToken(expiry: expiry)
  }

  /// Admits an agent, and returns its ID. A join token can be repeated with the same key, because the answer may be lost.
  package mutating func admit(_ attestation: NodeAttestation, at now: UnixTime) throws(RegistryError) -> SPIFFEID {
    // A node keeps its ID, and so its ban, if it shows another certificate for its key. Anybody can make one, by changing
    // an ECDSA signature (r, s) to (r, -s).
    let claim = attestation.nodeKey.flatMap { fingerprints[$0] } ?? attestation.claim
    guard attestation.state == .complete, let id = try? attestation.method.agentID(claim, in: trustDomain) else {
      throw RegistryError(.permissionDenied, "the attestation has failed")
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

  /// Removes or bans an agent, and revokes its own SVIDs and those that it has handed out.
  package mutating func evict(_ agent: SPIFFEID, bans: Bool, at now: UnixTime) throws(RegistryError) {
    guard agents[agent] != nil else { throw RegistryError(.notFound, "there is no agent \(agent)") }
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

  /// Whether the SVID was issued, and is not revoked.
  ///
  /// - Parameter holder: nil for any holder.
  package func isGood(serial: UInt64, holder: SPIFFEID?) -> Bool {
    (holder.map { issued[$0] ?? [] } ?? Array(issued.values.joined())).contains { $0.serial == serial }
  }

  // MARK: Federation

  /// Stores the bundle of another trust domain. An older bundle is refused, because it would restore removed roots.
  package mutating func federate(_ bundle: TrustBundle) throws(RegistryError) {
    guard bundle.trustDomain != trustDomain else {
      throw RegistryError(.invalidArgument, "\(trustDomain) is the own trust domain")
    }
    if let known = federatedBundles[bundle.trustDomain], bundle.sequence < known.sequence {
      throw RegistryError(
        .failedPrecondition, "found the sequence number \(bundle.sequence); expected at least \(known.sequence)")
    }
    federatedBundles[bundle.trustDomain] = bundle
  }

  package mutating func removeBundle(of domain: TrustDomain) throws(RegistryError) {
    if let entry = entries.first(where: { $0.federatesWith.contains(domain) }) {
      throw RegistryError(.failedPrecondition, "the entry \(entry.name) federates with \(domain)")
    }
    guard federatedBundles.removeValue(forKey: domain) != nil else {
      throw RegistryError(.notFound, "there is no bundle of \(domain)")
    }
  }
}
