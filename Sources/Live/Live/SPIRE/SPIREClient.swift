#if Live
import FaultlineCertificates
import FaultlineIdentity
import FaultlineLiveProtocol
import FaultlinePrimitives
import Foundation
import GRPCCore
import SwiftProtobuf
import Synchronization

/// A client for the SPIRE Server API.
///
///     let client = try SPIREClient(servers: ["spire/admin.sock"])
///     for result in try await client.create([entry]) { print(try result.get().name) }
///
/// Servers are tried in order until one responds. After three consecutive failures, a server is tried last for 30
/// s. A call that timed out may still have taken effect, so the next server may report that an entry already
/// exists. Calls throw `LiveError`; batch calls return one result per item.
public final class SPIREClient: Sendable {
  /// The credential that an agent presents for node attestation.
  public enum AttestationCredential: Sendable {
    case joinToken(String)
    /// A DER-encoded certificate chain and the private key of its leaf.
    case x509pop(chain: [[UInt8]], key: SigningKey)
  }

  private let servers: [SPIREAddress]
  private let trust: (check: PeerVerifier, server: SPIFFEID)?
  private let identity: X509Identity?
  private let timeout: Nanoseconds
  private let failures = Mutex<[SPIREAddress: (count: Int, last: Instant)]>([:])
  /// One connection per server, reused until a call finds the server unavailable.
  private let connections = Mutex<[SPIREAddress: GRPCConnection]>([:])

  /// Creates a client. Connections are opened on first use.
  ///
  /// - Parameters:
  ///   - servers: the server addresses in order of preference, each `tcp://HOST:PORT`, `unix:///PATH` or a socket
  ///     path.
  ///   - bundle: the bundle of the servers' trust domain. Required for TCP.
  ///   - identity: an admin SVID. Over TCP, all calls except `bundle`, `attest` and `health` require one.
  ///   - timeout: the timeout for each call, per server.
  public init(
    servers: [String], trusting bundle: TrustBundle? = nil, as identity: X509Identity? = nil,
    timeout: Duration = .seconds(10)
  ) throws {
    guard !servers.isEmpty else { throw LiveError(.invalidArgument, "expected at least one SPIRE server address") }
    self.servers = try servers.map(SPIREAddress.init)
    self.identity = identity
    self.timeout = Nanoseconds(timeout: timeout)
    trust = try bundle.map { (try PeerVerifier(trusting: [$0]), $0.trustDomain.serverID) }
    for case .tcp(let address) in self.servers where bundle == nil {
      throw LiveError(.invalidArgument, "tcp://\(address): a trust bundle is needed to authenticate the server")
    }
  }

  // MARK: Entries

  /// Lists registration entries, optionally filtered by SPIFFE ID and parent ID.
  public func entries(id: SPIFFEID? = nil, parent: SPIFFEID? = nil) async throws -> [RegistrationEntry] {
    var filter = Spire_EntryFilter()
    if let id { filter.bySpiffeID = id.message }
    if let parent { filter.byParentID = parent.message }
    return try await list(ServerAPI.listEntries, .with { $0.filter = try filter.serializedData() }) {
      ($0.entries, $0.nextPageToken)
    }
    .map(RegistrationEntry.init)
  }

  /// Returns the registration entry with the given name. Throws `invalidArgument` if it does not exist.
  public func entry(named name: String) async throws -> RegistrationEntry {
    try await RegistrationEntry(call(ServerAPI.getEntry, .with { $0.id = name }))
  }

  /// Creates registration entries and returns them with their server-assigned names.
  public func create(_ entries: [RegistrationEntry]) async throws -> [Result<RegistrationEntry, RegistryError>] {
    try await call(ServerAPI.createEntries, .with { $0.entries = entries.map(\.message) }).results
      .map { try $0.status.result(RegistrationEntry($0.entry)) }
  }

  /// Updates registration entries, matched by name. Fields not represented in `RegistrationEntry` are left
  /// unchanged.
  public func update(_ entries: [RegistrationEntry]) async throws -> [Result<RegistrationEntry, RegistryError>] {
    try await call(
      ServerAPI.updateEntries,
      .with {
        $0.entries = entries.map(\.message)
        $0.inputMask = .all
      }
    )
    .results
    .map { try $0.status.result(RegistrationEntry($0.entry)) }
  }

  /// Deletes registration entries and returns the name of each deleted entry.
  public func deleteEntries(named names: [String]) async throws -> [Result<String, RegistryError>] {
    try await delete(ServerAPI.deleteEntries, names)
  }

  // MARK: Agents

  /// Lists the attested agents, including banned ones.
  public func agents() async throws -> [AttestedAgent] {
    try await list(ServerAPI.listAgents, .init()) { ($0.agents, $0.nextPageToken) }.map(AttestedAgent.init)
  }

  /// Creates a join token that expires after `lifetime` seconds.
  public func createJoinToken(lifetime: Int32) async throws -> String {
    try await call(ServerAPI.createJoinToken, .with { $0.ttl = lifetime }).value
  }

  /// Performs node attestation with a newly generated key, and returns the agent's SVID and that key.
  public func attest(_ evidence: AttestationCredential) async throws -> X509Identity {
    let key = SigningKey()
    let first = try Spire_AttestAgentRequest.with {
      $0.params.params.csr = Data(try SigningRequest.encode(for: key))
      ($0.params.data.type, $0.params.data.payload) =
        switch evidence {
        case .joinToken(let token): ("join_token", Data(token.utf8))
        case .x509pop(let chain, _): ("x509pop", Data(ProofOfPossession(certificates: chain.map { Data($0) }).json))
        }
    }
    let last = try await withFailover { connection in
      try await connection.callBidirectional(ServerAPI.attestAgent, first, timeout: timeout) { response in
        guard !response.hasResult, case .x509pop(_, let key) = evidence else { return nil }
        return try .with {
          $0.challengeResponse = Data(try ProofOfPossession.decode(response.challenge).response(signedBy: key).json)
        }
      }
    }
    return X509Identity(try X509SVID(last.result.svid), key: key.der)
  }

  /// Bans an agent. The agent loses its identity and cannot attest again until it is evicted.
  public func ban(_ agent: SPIFFEID) async throws {
    _ = try await call(ServerAPI.banAgent, .with { $0.id = agent.message })
  }

  /// Evicts an agent. The agent loses its identity but may attest again.
  public func evict(_ agent: SPIFFEID) async throws {
    _ = try await call(ServerAPI.deleteAgent, .with { $0.id = agent.message })
  }

  // MARK: SVIDs

  /// Mints an X.509-SVID without a registration entry. The private key is generated locally.
  ///
  /// - Parameter lifetime: the TTL in seconds; 0 selects the server's default.
  public func mintX509(_ id: SPIFFEID, lifetime: Int32 = 0, dnsNames: [String] = []) async throws -> X509Identity {
    let key = SigningKey()
    let request = Data(try SigningRequest.encode(for: key, id: id, dnsNames: dnsNames))
    return try await X509Identity(
      X509SVID(
        call(
          ServerAPI.mintX509,
          .with {
            $0.csr = request
            $0.ttl = lifetime
          }
        ).svid), key: key.der)
  }

  /// Mints a JWT-SVID and returns the token.
  public func mintJWT(_ id: SPIFFEID, audience: [String], lifetime: Int32 = 0) async throws -> String {
    try await call(
      ServerAPI.mintJWT,
      .with {
        $0.id = id.message
        $0.audience = audience
        $0.ttl = lifetime
      }
    )
    .svid.token
  }

  // MARK: Bundles and federation

  /// Returns the trust bundle of the SPIRE servers' own trust domain.
  public func bundle() async throws -> TrustBundle { try await TrustBundle(call(ServerAPI.getBundle, Empty())) }

  /// Lists the bundles of federated trust domains.
  public func federatedBundles() async throws -> [TrustBundle] {
    try await list(ServerAPI.listBundles, .init()) { ($0.bundles, $0.nextPageToken) }.map(TrustBundle.init)
  }

  /// Creates or replaces the bundles of other trust domains.
  public func set(_ bundles: [TrustBundle]) async throws -> [Result<TrustBundle, RegistryError>] {
    try await call(ServerAPI.setBundles, .with { $0.bundle = bundles.map(\.message) }).results.map {
      try $0.status.result(TrustBundle($0.bundle))
    }
  }

  /// Deletes the bundles of federated trust domains. A bundle cannot be deleted while a registration entry
  /// federates with its trust domain.
  public func deleteBundles(of domains: [TrustDomain]) async throws -> [Result<String, RegistryError>] {
    try await delete(ServerAPI.deleteBundles, domains.map(\.description))
  }

  /// Lists the federation relationships, which specify the bundle endpoints of other trust domains.
  public func relationships() async throws -> [FederationRelationship] {
    try await list(ServerAPI.listRelationships, .init()) { ($0.federationRelationships, $0.nextPageToken) }.map(
      FederationRelationship.init)
  }

  /// Creates federation relationships, or updates them if `exist` is true.
  public func set(_ relationships: [FederationRelationship], exist: Bool) async throws -> [Result<
    FederationRelationship, RegistryError
  >] {
    let request = Spire_BatchRelationshipRequest.with {
      $0.federationRelationships = relationships.map(\.message)
      if exist {
        $0.inputMask.bundleEndpointURL = true
        $0.inputMask.bundleEndpointProfile = true
      }
    }
    return try await call(exist ? ServerAPI.updateRelationships : ServerAPI.createRelationships, request).results
      .map { try $0.status.result(FederationRelationship($0.federationRelationship)) }
  }

  /// Deletes federation relationships. The bundles of those trust domains are kept.
  public func deleteRelationships(with domains: [TrustDomain]) async throws -> [Result<String, RegistryError>] {
    try await delete(ServerAPI.deleteRelationships, domains.map(\.description))
  }

  // MARK: Servers

  /// Checks the health of each server. `problem` is nil for a healthy server.
  public func health() async -> [(server: String, problem: LiveError?)] {
    var all: [(String, LiveError?)] = []
    for server in servers {
      do {
        try await use(server) { connection in
          // SPIRE exposes the health service only on its Unix socket.
          if case .tcp = server {
            _ = try await connection.call(ServerAPI.getBundle, Empty(), timeout: timeout)
          } else if try await connection.call(ServerAPI.health, Empty(), timeout: timeout).status != 1 {
            throw RPCError(code: .unavailable, message: "the SPIRE server reports that it is not serving")
          }
        }
        all.append(("\(server)", nil))
      } catch { all.append(("\(server)", error)) }
    }
    return all
  }

  private func delete(_ method: ServerAPI.Deletion, _ names: [String]) async throws -> [Result<
    String, RegistryError
  >] {
    try await call(method, .with { $0.ids = names }).results.map { $0.status.result($0.id) }
  }

  private func list<Request: PageRequest, Response, Item>(
    _ method: SPIREMethod<Request, Response>, _ request: Request, page: (Response) -> (items: [Item], next: String)
  ) async throws -> [Item] {
    try await withFailover { connection in
      var request = request
      var all = [Item]()
      request.pageSize = 500
      repeat {
        let (items, next) = page(try await connection.call(method, request, timeout: timeout))
        all += items
        request.pageToken = next
      } while !request.pageToken.isEmpty
      return all
    }
  }

  private func call<Request, Response>(_ method: SPIREMethod<Request, Response>, _ request: Request) async throws
    -> Response
  {
    try await withFailover { try await $0.call(method, request, timeout: timeout) }
  }

  private func withFailover<Value>(_ call: (GRPCConnection) async throws -> Value) async throws(LiveError) -> Value
  {
    let unhealthy = failures.withLock {
      $0.filter { $0.value.count >= 3 && .monotonic - $0.value.last < .seconds(30) }
    }
    var errors: [LiveError] = []
    for server in servers.filter({ unhealthy[$0] == nil }) + servers.filter({ unhealthy[$0] != nil }) {
      do { return try await use(server, call) } catch {
        guard error.isOutage else { throw error }
        errors.append(error)
      }
    }
    throw LiveError(
      errors.contains { $0.code == .deadlineExceeded } ? .deadlineExceeded : .unavailable,
      errors.map(\.message).joined(separator: "; "))
  }

  deinit { for connection in connections.withLock({ $0.values }) { connection.close() } }

  private func connect(to server: SPIREAddress) throws -> GRPCConnection {
    guard case .tcp(let address) = server, let trust else { return try GRPCConnection(server.target, .plaintext) }
    // SNI does not allow IP addresses. Any name works, because only the SPIFFE ID is verified.
    let name = address.host.wholeMatch(of: /[0-9.]+|.*:.*/) == nil ? address.host : "spire-server"
    return try GRPCConnection(server.target, name: name, trust.check.security(towards: trust.server, as: identity))
  }

  private func use<Value>(_ server: SPIREAddress, _ call: (GRPCConnection) async throws -> Value)
    async throws(LiveError) -> Value
  {
    do {
      let connection = try connections.withLock { connections in
        let connection = try connections[server] ?? connect(to: server)
        connections[server] = connection
        return connection
      }
      let value = try await call(connection)
      failures.withLock { $0[server] = nil }
      return value
    } catch {
      let error = LiveError(error, from: server)
      failures.withLock { $0[server] = error.isOutage ? (($0[server]?.count ?? 0) + 1, .monotonic) : nil }
      if error.isOutage { connections.withLock { $0.removeValue(forKey: server) }?.close() }
      throw error
    }
  }
}

protocol PageRequest: Message {
  var pageSize: Int32 { get set }
  var pageToken: String { get set }
}

extension Spire_ListRequest: PageRequest {}
extension Spire_FilteredListRequest: PageRequest {}

extension LiveError {
  fileprivate var isOutage: Bool { code == .unavailable || code == .deadlineExceeded }
}
#endif
