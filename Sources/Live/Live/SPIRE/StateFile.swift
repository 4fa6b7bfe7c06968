#if Live
import FaultlineIdentity
import FaultlineLiveHost
import FaultlineRecordings
import FaultlineSystem
import Foundation

/// The layout of the embedded SPIRE server's `state.json`. A change to any record in this file needs a new format
/// version.
///
/// IDs, trust domains and selectors are stored as strings. A dictionary whose keys are not of type `String` is an
/// array of alternating keys and values.
struct StateFile: Codable {
  private static let name: String = "state.json"
  private static let layout: StoredFormat = StoredFormat("SPIRE state", current: 1)

  private let format: Int?
  private let registry: RegistryRecord
  private let schedule: ScheduleRecord
  private let keys: [UInt32: KeysRecord]
  private let crlNumber: UInt64

  /// Returns nil if the directory has no state yet.
  static func read(in directory: Directory) throws -> EmbeddedAuthority.Stored? {
    guard let bytes = try directory.read(name) else { return nil }
    try layout.check(json: bytes, at: directory[name])
    // Discard the decoder's error, which could contain key material.
    guard let file = try? JSONDecoder().decode(Self.self, from: Data(bytes)),
      file.schedule.roots.contains(file.schedule.active)
    else {
      throw StorageError(directory[name], "the file is corrupt")
    }
    return EmbeddedAuthority.Stored(
      registry: file.registry.value, schedule: file.schedule.value, keys: file.keys.mapValues(\.value),
      crlNumber: file.crlNumber)
  }

  static func write(_ stored: EmbeddedAuthority.Stored, in directory: Directory) throws {
    let file: StateFile = StateFile(
      format: layout.current, registry: RegistryRecord(stored.registry), schedule: ScheduleRecord(stored.schedule),
      keys: stored.keys.mapValues(KeysRecord.init), crlNumber: stored.crlNumber)
    try directory.replace(name, with: file.json)
  }
}

// MARK: - Root CAs

private struct KeysRecord: Codable {
  let certificate, key, jwtKey: Data

  init(_ keys: EmbeddedAuthority.Stored.Keys) {
    certificate = keys.certificate
    key = keys.key
    jwtKey = keys.jwtKey
  }

  var value: EmbeddedAuthority.Stored.Keys { .init(certificate: certificate, key: key, jwtKey: jwtKey) }
}

private struct RootRecord: Codable, Equatable {
  struct Period: Codable, Equatable { let notBefore, notAfter: Int64 }

  let number: UInt32
  let validity: Period

  init(_ root: Root) {
    number = root.number
    validity = Period(notBefore: root.validity.notBefore, notAfter: root.validity.notAfter)
  }

  var value: Root { Root(number, Validity(from: validity.notBefore, through: validity.notAfter)) }
}

private struct ScheduleRecord: Codable {
  let roots: [RootRecord]
  let active: RootRecord
  let sequence: UInt64
  let activation, retirement: Int64?
  let lifetime, backdate: Int64

  init(_ schedule: RootSchedule) {
    roots = schedule.roots.map(RootRecord.init)
    active = RootRecord(schedule.active)
    sequence = schedule.sequence
    activation = schedule.activation
    retirement = schedule.retirement
    lifetime = schedule.lifetime
    backdate = schedule.backdate
  }

  var value: RootSchedule {
    RootSchedule(
      roots: roots.map(\.value), active: active.value, sequence: sequence, activation: activation,
      retirement: retirement, lifetime: lifetime, backdate: backdate)
  }
}

// MARK: - The registry

private struct RegistryRecord: Codable {
  let trustDomain: TrustDomain
  let entriesByParent: [SPIFFEID: [EntryRecord]]
  let parents: [String: SPIFFEID]
  let agents: [SPIFFEID: AgentRecord]
  let fingerprints: [[UInt8]: String]
  let tokens: [String: TokenRecord]
  let issued: [SPIFFEID: [IssuedRecord]]
  let revoked: [IssuedRecord]
  let federatedBundles: [TrustDomain: BundleRecord]
  let relationships: [TrustDomain: RelationshipRecord]

  init(_ registry: IdentityRegistry) {
    trustDomain = registry.trustDomain
    entriesByParent = registry.entriesByParent.mapValues { $0.map(EntryRecord.init) }
    parents = registry.parents
    agents = registry.agents.mapValues(AgentRecord.init)
    fingerprints = registry.fingerprints
    tokens = registry.tokens.mapValues(TokenRecord.init)
    issued = registry.issued.mapValues { $0.map(IssuedRecord.init) }
    revoked = registry.revoked.map(IssuedRecord.init)
    federatedBundles = registry.federatedBundles.mapValues(BundleRecord.init)
    relationships = registry.relationships.mapValues(RelationshipRecord.init)
  }

  var value: IdentityRegistry {
    IdentityRegistry(
      trustDomain, entriesByParent: entriesByParent.mapValues { $0.map(\.value) }, parents: parents,
      agents: agents.mapValues(\.value), fingerprints: fingerprints, tokens: tokens.mapValues(\.value),
      issued: issued.mapValues { $0.map(\.value) }, revoked: revoked.map(\.value),
      federatedBundles: federatedBundles.mapValues(\.value), relationships: relationships.mapValues(\.value))
  }
}

private struct EntryRecord: Codable {
  let name: String
  let id, parent: SPIFFEID
  let selectors: [WorkloadSelector]
  let x509Lifetime, jwtLifetime: Int32
  let dnsNames: [String]
  let federatesWith: [TrustDomain]
  let isAdmin: Bool
  let expiry: Int64
  let hint: String
  let revision: Int64

  init(_ entry: RegistrationEntry) {
    name = entry.name
    id = entry.id
    parent = entry.parent
    selectors = entry.selectors
    x509Lifetime = entry.x509Lifetime
    jwtLifetime = entry.jwtLifetime
    dnsNames = entry.dnsNames
    federatesWith = entry.federatesWith
    isAdmin = entry.isAdmin
    expiry = entry.expiry
    hint = entry.hint
    revision = entry.revision
  }

  var value: RegistrationEntry {
    var entry: RegistrationEntry = RegistrationEntry(id: id, parent: parent, selectors: selectors)
    entry.name = name
    entry.x509Lifetime = x509Lifetime
    entry.jwtLifetime = jwtLifetime
    entry.dnsNames = dnsNames
    entry.federatesWith = federatesWith
    entry.isAdmin = isAdmin
    entry.expiry = expiry
    entry.hint = hint
    entry.revision = revision
    return entry
  }
}

private struct AgentRecord: Codable {
  let id: SPIFFEID
  let method: String
  let isBanned: Bool

  init(_ agent: AttestedAgent) {
    id = agent.id
    method = agent.method
    isBanned = agent.isBanned
  }

  var value: AttestedAgent { AttestedAgent(id: id, method: method, isBanned: isBanned) }
}

private struct TokenRecord: Codable {
  let expiry: Int64
  let key: [UInt8]?

  init(_ token: IdentityRegistry.JoinToken) {
    expiry = token.expiry
    key = token.key
  }

  var value: IdentityRegistry.JoinToken { .init(expiry: expiry, key: key) }
}

private struct IssuedRecord: Codable {
  let serial: UInt64
  let expiry: Int64
  let revokedAt: Int64?

  init(_ issued: IdentityRegistry.Issued) {
    serial = issued.serial
    expiry = issued.expiry
    revokedAt = issued.revokedAt
  }

  var value: IdentityRegistry.Issued { .init(serial: serial, expiry: expiry, revokedAt: revokedAt) }
}

private struct BundleRecord: Codable {
  let trustDomain: TrustDomain
  let x509Authorities: [[UInt8]]
  let jwtAuthorities: [String: [UInt8]]
  let sequence: UInt64
  let refreshHint: Int64

  init(_ bundle: TrustBundle) {
    trustDomain = bundle.trustDomain
    x509Authorities = bundle.x509Authorities
    jwtAuthorities = bundle.jwtAuthorities
    sequence = bundle.sequence
    refreshHint = bundle.refreshHint
  }

  var value: TrustBundle {
    TrustBundle(
      trustDomain, x509Authorities: x509Authorities, jwtAuthorities: jwtAuthorities, sequence: sequence,
      refreshHint: refreshHint)
  }
}

private struct RelationshipRecord: Codable {
  let trustDomain: TrustDomain
  let endpoint: String
  let endpointID: SPIFFEID?

  init(_ relationship: FederationRelationship) {
    trustDomain = relationship.trustDomain
    endpoint = relationship.endpoint
    endpointID = relationship.endpointID
  }

  var value: FederationRelationship {
    FederationRelationship(trustDomain, endpoint: endpoint, endpointID: endpointID)
  }
}
#endif
