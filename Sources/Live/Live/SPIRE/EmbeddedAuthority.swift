#if Live
import Crypto
import FaultlineCertificates
import FaultlineIdentity
import FaultlineLiveHost
import Foundation
import Synchronization
import X509

/// The signing keys and identity registry of the embedded SPIRE server. Changes are persisted before they become
/// visible to callers.
final class EmbeddedAuthority: Sendable {
  /// The embedded SPIRE server's persistent state, which `StateFile` stores with mode 0600.
  struct Stored: Equatable {
    struct Keys: Equatable { let certificate, key, jwtKey: Data }

    var registry: IdentityRegistry
    var schedule: RootSchedule
    /// The certificate and private keys of each root CA, keyed by root number.
    var keys: [UInt32: Keys] = [:]
    var crlNumber: UInt64 = 0
  }

  struct State: Sendable {
    private struct Signer {
      var authority: CertificateAuthority
      let jwtKey: SigningKey
      var keyID: String { SHA256.hash(data: jwtKey.key.publicKey.rawRepresentation).prefix(12).hexadecimal }
    }

    let settings: EmbeddedServer.Settings
    fileprivate(set) var now = UnixTime.current
    fileprivate var stored: Stored
    private var signers: [UInt32: Signer] = [:]
    /// The SVIDs of local workloads, cached in memory only.
    private var cached: [RegistrationEntry: (identity: X509Identity, serial: UInt64, renewAt: UnixTime)] = [:]
    private var lists: [UInt32: (der: [UInt8], revoked: [IdentityRegistry.Issued], renewAt: UnixTime)] = [:]

    fileprivate init(_ settings: EmbeddedServer.Settings, _ stored: Stored) {
      self.settings = settings
      self.stored = stored
    }

    var registry: IdentityRegistry {
      get { stored.registry }
      _modify { yield &stored.registry }
    }

    var roots: [UInt32] { stored.schedule.roots.map(\.number) }
    private var active: Signer { signers[stored.schedule.active.number]! }

    var bundle: TrustBundle {
      let signers = roots.compactMap { self.signers[$0] }
      return TrustBundle(
        settings.trustDomain, x509Authorities: signers.flatMap(\.authority.chain),
        jwtAuthorities: Dictionary(
          uniqueKeysWithValues: signers.map { ($0.keyID, Array($0.jwtKey.key.publicKey.derRepresentation)) }),
        sequence: stored.schedule.sequence, refreshHint: max(1, min(300, settings.rootLifetime / 10)))
    }

    /// Creates, activates and removes root CAs according to the rotation schedule.
    fileprivate mutating func advance() throws {
      now = .current
      stored.schedule.lifetime = settings.rootLifetime
      stored.schedule.advance(to: now)
      for root in stored.schedule.roots where signers[root.number] == nil {
        let keys = try stored.keys[root.number] ?? newKeys(for: root)
        var authority = try CertificateAuthority(
          settings.trustDomain, chain: [Array(keys.certificate)], key: SigningKey(der: Array(keys.key)))
        if let http = settings.http {
          authority.publication = .init(
            responders: ["http://\(http)/ocsp/\(root.number)"], crls: ["http://\(http)/crl/\(root.number)"])
        }
        stored.keys[root.number] = keys
        signers[root.number] = Signer(authority: authority, jwtKey: try SigningKey(der: Array(keys.jwtKey)))
      }
      for number in stored.keys.keys where !roots.contains(number) {
        stored.keys[number] = nil
        signers[number] = nil
        lists[number] = nil
      }
    }

    private func newKeys(for root: Root) throws -> Stored.Keys {
      let authority = try CertificateAuthority(
        rootOf: settings.trustDomain, name: "root \(root.number)", validity: root.validity)
      return Stored.Keys(
        certificate: Data(authority.chain[0]), key: Data(authority.key.der), jwtKey: Data(SigningKey().der))
    }

    // MARK: SVIDs

    /// Issues an X.509-SVID signed by the active root CA and records it in the registry.
    ///
    /// - Parameter lifetime: the TTL in seconds; 0 or less selects the default.
    mutating func issue(
      _ id: SPIFFEID, for key: Certificate.PublicKey, lifetime: Int32 = 0, dnsNames: [String] = [],
      serial: UInt64 = CertificateAuthority.newSerial()
    ) throws -> X509SVID {
      let validity = stored.schedule.validity(
        lasting: lifetime > 0 ? Int64(lifetime) : settings.svidLifetime, at: now)
      stored.registry.record(serial: serial, until: validity.notAfter, holder: id, at: now)
      return try active.authority.issue(id, for: key, serial: serial, validity: validity, dnsNames: dnsNames)
    }

    /// Returns the cached SVID for a registration entry. Issues a new SVID if the cached one is missing, revoked or
    /// due for renewal.
    mutating func identity(for entry: RegistrationEntry) throws -> X509Identity {
      if let cached = cached[entry], now < cached.renewAt, registry.isGood(serial: cached.serial, holder: entry.id)
      {
        return cached.identity
      }
      let key = SigningKey()
      let serial = CertificateAuthority.newSerial()
      let svid = try issue(
        entry.id, for: key.publicKey, lifetime: entry.x509Lifetime, dnsNames: entry.dnsNames, serial: serial)
      cached = cached.filter { now < $0.value.renewAt }
      cached[entry] = (
        X509Identity(svid, key: key.der), serial,
        .random(in: RenewalPolicy().window(for: svid.validity, receivedAt: now))
      )
      return X509Identity(svid, key: key.der)
    }

    func token(for id: SPIFFEID, audience: [String], lifetime: Int32) async throws -> (
      token: String, expiry: UnixTime
    ) {
      guard !audience.isEmpty, !audience.contains("") else {
        throw RegistryError(.invalidArgument, "expected an audience for the JWT-SVID")
      }
      let expiry = stored.schedule.validity(lasting: lifetime > 0 ? Int64(lifetime) : 300, at: now).notAfter
      let claims = JWTSVID(id: id, audience: audience, validity: Validity(from: now, through: expiry - 1))
      return (try await claims.token(signedBy: active.jwtKey, keyID: active.keyID), expiry)
    }

    // MARK: Revocation

    private var statementValidity: Validity { Validity(from: now, through: now + 600) }

    private func authority(_ root: UInt32) throws -> CertificateAuthority {
      guard let signer = signers[root] else { throw RegistryError(.notFound, "root CA \(root) not found") }
      return signer.authority
    }

    mutating func revocationList(of root: UInt32) throws -> [UInt8] {
      if let list = lists[root], now < list.renewAt, list.revoked == registry.revoked { return list.der }
      stored.crlNumber += 1
      let revoked = Dictionary(registry.revoked.map { ($0.serial, $0.revokedAt ?? now) }, uniquingKeysWith: min)
      let der = try authority(root).revocationList(revoked, number: stored.crlNumber, validity: statementValidity)
      lists[root] = (der, registry.revoked, now + statementValidity.lifetime / 2)
      return der
    }

    mutating func revocationLists() throws -> [[UInt8]] { try roots.map { try revocationList(of: $0) } }

    func ocspResponse(to request: [UInt8], root: UInt32) throws -> [UInt8] {
      try OCSPResponder(authority(root)).respond(to: request, validity: statementValidity) { serial in
        if let time = registry.revoked.first(where: { $0.serial == serial })?.revokedAt {
          return .revoked(at: time)
        }
        return registry.isGood(serial: serial, holder: nil) ? .good : .unknown
      }
    }
  }

  private let directory: Directory
  private let state: Mutex<State>

  init(_ settings: EmbeddedServer.Settings) throws {
    directory = try Directory(creating: settings.data)
    // Locking creates a file, which a rejected directory must not get. Only the second read is sure to be current.
    _ = try StateFile.read(in: directory)
    try directory.lockUntilExit()
    let stored: Stored =
      try StateFile.read(in: directory)
      ?? Stored(
        registry: IdentityRegistry(settings.trustDomain),
        schedule: RootSchedule(lifetime: settings.rootLifetime, backdate: 10, at: .current))
    guard stored.registry.trustDomain == settings.trustDomain else {
      throw LiveError(
        .invalidArgument,
        "\(settings.data): the directory is for the trust domain \(stored.registry.trustDomain), not \(settings.trustDomain)"
      )
    }
    state = Mutex(State(settings, stored))
    try transact { _ in }
  }

  /// Reads or updates the state atomically. If an error is thrown, the state is unchanged.
  func transact<Value: Sendable>(_ work: (inout State) throws -> Value) throws -> Value {
    try state.withLock { state in
      var next = state
      try next.advance()
      let value = try work(&next)
      if next.stored != state.stored { try StateFile.write(next.stored, in: directory) }
      if next.stored.schedule != state.stored.schedule {
        log("roots_changed", ["roots": next.roots, "signing": next.stored.schedule.active.number])
      }
      state = next
      return value
    }
  }

  var current: State { get throws { try transact { $0 } } }
}

extension Sequence<UInt8> {
  var hexadecimal: String { map { String(format: "%02x", $0) }.joined() }
}
#endif
