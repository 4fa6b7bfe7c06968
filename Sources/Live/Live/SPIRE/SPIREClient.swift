#if Live
import FaultlineCertificates
import Foundation
import GRPCCore
import FaultlineIdentity
import FaultlineLiveProtocol
import FaultlinePrimitives
import SwiftProtobuf
import Synchronization

/// A client of the SPIRE Server API.
///
///     let client = try SPIREClient(servers: ["spire/admin.sock"])
///     for result in try await client.create([entry]) { print(try result.get().name) }
///
/// A call goes to the first server that answers. A server that has failed three times in a row is tried last for 30 seconds.
/// A call that timed out may have taken effect, so the next server may answer that an entry exists already.
/// Calls throw `LiveError`, and batches have a result for each item.
public final class SPIREClient: Sendable {
  /// How an agent proves what it is.
  public enum Evidence: Sendable {
    case joinToken(String)
    /// A chain in DER, and the key of its leaf.
    case x509pop(chain: [[UInt8]], key: SigningKey)
  }

  private let servers: [SPIREAddress]
  private let trust: (check: PeerCheck, server: SPIFFEID)?
  private let identity: X509Identity?
  private let timeout: Nanoseconds
  private let failures = Mutex<[SPIREAddress: (count: Int, last: Instant)]>([:])
  /// The open connections, each of which serves all calls to its server until one of them finds it down.
  private let connections = Mutex<[SPIREAddress: GRPCConnection]>([:])

  /// - Parameters:
  ///   - servers: each `tcp://HOST:PORT`, `unix:///PATH` or the path of a socket, in the order of preference.
  ///   - bundle: the bundle of the servers' trust domain, which TCP needs.
  ///   - identity: an administrator's SVID. Over TCP, all calls need one except `bundle`, `attest` and `health`.
  ///   - timeout: the time that each server has for a call.
  public init(
    servers: [String], trusting bundle: TrustBundle? = nil, as identity: X509Identity? = nil,
    timeout: Duration = .seconds(10)
  ) throws {
    guard !servers.isEmpty else { throw LiveError(.invalidArgument, "expected at least one server") }
    (self.servers, self.identity, self.timeout) = (
      try servers.map(SPIREAddress.init), identity, Nanoseconds(timeout: timeout)
    )
    trust = try bundle.map { (try PeerCheck(trusting: [$0]), $0.trustDomain.serverID) }
    for case .tcp(let address) in self.servers where bundle == nil {
      throw LiveError(.invalidArgument, "tcp://\(address): a trust bundle is needed to authenticate the server")
    }
  }

  // MARK: Entries

  /// All entries, or those with this ID or parent.
  public func entries(id: SPIFFEID? = nil, parent: SPIFFEID? = nil) async throws -> [RegistrationEntry] {
    var filter = Spire_EntryFilter()
    if let id { filter.bySpiffeID = id.message }
    if let parent { filter.byParentID = parent.message }
    return try await list(ServerAPI.listEntries, .with { $0.filter = try filter.serializedData() }) {
      ($0.entries, $0.nextPageToken)
    }
    .map(RegistrationEntry.init)
  }

  /// One entry. It throws `invalidArgument` if there is none.
  public func entry(named name: String) async throws -> RegistrationEntry {
    try await RegistrationEntry(call(ServerAPI.getEntry, .with { $0.id = name }))
  }

  /// Returns the entries with the names that the server has given them.
  public func create(_ entries: [RegistrationEntry]) async throws -> [Result<RegistrationEntry, RegistryError>] {
    try await call(ServerAPI.createEntries, .with { $0.entries = entries.map(\.message) }).results
      .map { try $0.status.result(RegistrationEntry($0.entry)) }
  }

  /// Replaces the entries with these names. Fields that `RegistrationEntry` does not have stay as they are.
  public func update(_ entries: [RegistrationEntry]) async throws -> [Result<RegistrationEntry, RegistryError>] {
    try await call(ServerAPI.updateEntries, .with { ($0.entries, $0.inputMask) = (entries.map(\.message), .all) })
      .results
      .map { try $0.status.result(RegistrationEntry($0.entry)) }
  }

  /// Returns the name of each deleted entry.
  public func deleteEntries(named names: [String]) async throws -> [Result<String, RegistryError>] {
    try await delete(ServerAPI.deleteEntries, names)
  }

  // MARK: Agents

  /// The attested agents, including banned ones.
  public func agents() async throws -> [AttestedAgent] {
    try await list(ServerAPI.listAgents, .init()) { ($0.agents, $0.nextPageToken) }.map(AttestedAgent.init)
  }

  /// - Parameter lifetime: the seconds within which the token has to be used.
  public func createJoinToken(lifetime: Int32) async throws -> String {
    try await call(ServerAPI.createJoinToken, .with { $0.ttl = lifetime }).value
  }

  /// Attests as an agent with a new key, and returns the agent's SVID.
  public func attest(_ evidence: Evidence) async throws -> X509Identity {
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
      try await connection.converse(ServerAPI.attestAgent, first, timeout: timeout) { response in
        guard !response.hasResult, case .x509pop(_, let key) = evidence else { return nil }
        return try .with {
          $0.challengeResponse = Data(try ProofOfPossession.decode(response.challenge).response(signedBy: key).json)
        }
      }
    }
    return X509Identity(try X509SVID(last.result.svid), key: key.der)
  }

  /// The agent loses its identity, and cannot attest again until it is evicted.
  public func ban(_ agent: SPIFFEID) async throws {
    _ = try await call(ServerAPI.banAgent, .with { $0.id = agent.message })
  }

  /// The agent loses its identity, and may attest again.
  public func evict(_ agent: SPIFFEID) async throws {
    _ = try await call(ServerAPI.deleteAgent, .with { $0.id = agent.message })
  }

  // MARK: SVIDs

  /// Has an SVID issued without an entry. Its key is generated here.
  ///
  /// - Parameter lifetime: in seconds; 0 for the server's default.
  public func mintX509(_ id: SPIFFEID, lifetime: Int32 = 0, dnsNames: [String] = []) async throws -> X509Identity {
    let key = SigningKey()
    let request = Data(try SigningRequest.encode(for: key, id: id, dnsNames: dnsNames))
    return try await X509Identity(
      X509SVID(call(ServerAPI.mintX509, .with { ($0.csr, $0.ttl) = (request, lifetime) }).svid), key: key.der)
  }

  /// Returns a token.
  public func mintJWT(_ id: SPIFFEID, audience: [String], lifetime: Int32 = 0) async throws -> String {
    try await call(ServerAPI.mintJWT, .with { ($0.id, $0.audience, $0.ttl) = (id.message, audience, lifetime) })
      .svid.token
  }

  // MARK: Bundles and federation

  /// The bundle of the servers' own trust domain.
  public func bundle() async throws -> TrustBundle { try await TrustBundle(call(ServerAPI.getBundle, Empty())) }

  /// The bundles of other trust domains.
  public func federatedBundles() async throws -> [TrustBundle] {
    try await list(ServerAPI.listBundles, .init()) { ($0.bundles, $0.nextPageToken) }.map(TrustBundle.init)
  }

  /// Creates or replaces the bundles of other trust domains.
  public func set(_ bundles: [TrustBundle]) async throws -> [Result<TrustBundle, RegistryError>] {
    try await call(ServerAPI.setBundles, .with { $0.bundle = bundles.map(\.message) }).results.map {
      try $0.status.result(TrustBundle($0.bundle))
    }
  }

  /// A bundle that an entry federates with is not deleted.
  public func deleteBundles(of domains: [TrustDomain]) async throws -> [Result<String, RegistryError>] {
    try await delete(ServerAPI.deleteBundles, domains.map(\.description))
  }

  /// Where other trust domains publish their bundles.
  public func relationships() async throws -> [FederationRelationship] {
    try await list(ServerAPI.listRelationships, .init()) { ($0.federationRelationships, $0.nextPageToken) }.map(
      FederationRelationship.init)
  }

  /// - Parameter exist: whether the relationships are updated and not created.
  public func set(_ relationships: [FederationRelationship], exist: Bool) async throws -> [Result<
    FederationRelationship, RegistryError
  >] {
    let request = Spire_BatchRelationshipRequest.with {
      $0.federationRelationships = relationships.map(\.message)
      if exist { ($0.inputMask.bundleEndpointURL, $0.inputMask.bundleEndpointProfile) = (true, true) }
    }
    return try await call(exist ? ServerAPI.updateRelationships : ServerAPI.createRelationships, request).results
      .map { try $0.status.result(FederationRelationship($0.federationRelationship)) }
  }

  /// The bundles of these trust domains stay.
  public func deleteRelationships(with domains: [TrustDomain]) async throws -> [Result<String, RegistryError>] {
    try await delete(ServerAPI.deleteRelationships, domains.map(\.description))
  }

  // MARK: Servers

  /// Asks each server whether it serves, and returns its problem, or nil.
  public func health() async -> [(server: String, problem: LiveError?)] {
    var all: [(String, LiveError?)] = []
    for server in servers {
      do {
        try await use(server) { connection in
          // SPIRE has the health service on its socket only.
          if case .tcp = server {
            _ = try await connection.call(ServerAPI.getBundle, Empty(), timeout: timeout)
          } else if try await connection.call(ServerAPI.health, Empty(), timeout: timeout).status != 1 {
            throw RPCError(code: .unavailable, message: "it is not serving")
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
    let out = failures.withLock { $0.filter { $0.value.count >= 3 && .monotonic - $0.value.last < .seconds(30) } }
    var errors: [LiveError] = []
    for server in servers.filter({ out[$0] == nil }) + servers.filter({ out[$0] != nil }) {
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
    // TLS cannot name a server by its IP address. The name is not checked, the ID is.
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
